// Runs oidc-provider with its default settings and login forms, and prints its URL. Any name and password log in.

import { createServer } from "node:http";
import Provider from "oidc-provider";

const common = { client_secret: "secret", redirect_uris: [`${process.argv[2]}/lobby/home/oidc/callback`] };
const refreshing = { ...common, grant_types: ["authorization_code", "refresh_token"] };

const server = createServer().listen(0, "127.0.0.1", () => {
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(issuer, {
    clients: [
      { ...refreshing, client_id: "refreshing" },
      { ...refreshing, client_id: "restricted", scope: "openid profile email" },
      { ...common, client_id: "plain" },
    ],
    claims: { email: ["email", "email_verified"], profile: ["name"] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, name: `${sub} Doe`, email: `${sub}@example.org`, email_verified: true }),
    }),
  });
  let refreshes = 0;
  provider.on("grant.success", (ctx) => (refreshes += Number(ctx.oidc.params.grant_type === "refresh_token")));
  const handle = provider.callback();
  server.on("request", (request, response) => (request.url === "/refreshes" ? response.end(`${refreshes}`) : handle(request, response)));
  console.log(issuer);
});
