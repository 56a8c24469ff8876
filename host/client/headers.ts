/** The HTTP headers of MetalRaft's own that both clients and servers use. */

/** How long the sender will wait, in ms. */
export const TIMEOUT_HEADER = "metalraft-timeout";
/** "true" or "false": the `definite` of an error. */
export const DEFINITE_HEADER = "metalraft-definite";
/** The index of the members from which a change of them was derived. Releases that do not know it ignore it. */
export const BASE_HEADER = "metalraft-base";
