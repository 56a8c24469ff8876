/** The library prints commands too, so the quoting is in base/. */

export { shellWord } from "../../base/text.js";
