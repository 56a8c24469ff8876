/** The scripts in real time, over the transport within a process. */

import { tellInRealTime } from "./real-time-tests.js";

tellInRealTime("memory", "in memory");
