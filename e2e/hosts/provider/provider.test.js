// Runs oidc-provider with its default settings and login forms, and prints its URL. Any name and password log in.
// The user "teacher" is in the group "teachers" until a request for /demote. All others are in "pupils".

import { createServer } from "node:http";
import Provider from "oidc-provider";

const common = { client_secret: "secret", redirect_uris: [`${process.argv[2]}/lobby/home/oidc/callback`] };
const refreshing = { ...common, grant_types: ["authorization_code", "refresh_token"] };
const teachers = new Set(["teacher"]);

const server = createServer().listen(0, "127.0.0.1", () => {
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(issuer, {
    clients: [
      { ...refreshing, client_id: "refreshing" },
      { ...refreshing, client_id: "restricted", scope: "openid profile email" },
      { ...common, client_id: "plain" },
    ],
    claims: { email: ["email", "email_verified"], profile: ["name"], groups: ["groups"] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, name: `${sub} Doe`, email: `${sub}@example.org`, email_verified: true, groups: [teachers.has(sub) ? "teachers" : "pupils"] }),
    }),
  });
  let refreshes = 0;
  provider.on("grant.success", (ctx) => (refreshes += Number(ctx.oidc.params.grant_type === "refresh_token")));
  const handle = provider.callback();
  server.on("request", (request, response) => {
    if (request.url === "/refreshes") return response.end(`${refreshes}`);
    if (request.url !== "/demote") return handle(request, response);
    teachers.clear();
    return response.end();
  });
  console.log(issuer);
});
