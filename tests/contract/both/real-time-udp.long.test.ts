/** The scripts in real time, over UDP. */

import { tellInRealTime } from "./real-time-tests.js";

tellInRealTime("udp", "in memory");
