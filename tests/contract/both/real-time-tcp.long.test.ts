/** The scripts in real time, over TCP, with real files. */

import { tellInRealTime } from "./real-time-tests.js";

tellInRealTime("tcp", "on disk");
