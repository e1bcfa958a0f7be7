// The dashboard's entry point. It has no library and no build step.

import "./router.js";

import { connect } from "./connection.js";

connect();
