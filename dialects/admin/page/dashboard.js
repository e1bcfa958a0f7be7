// The dashboard's entry point. It has no library and no build step.

import "./router.js";
import "./rooms.js";
import "./room.js";
import "./nodes.js";
import "./recorder.js";
import "./live.js";
import "./peerings.js";
import "./failures.js";
import "./unsupported.js";
import "./transcripts.js";

import { connect } from "./connection.js";

connect();
