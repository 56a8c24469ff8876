/** The commands of the simulated registers' clients: a key, whether it is a write, and padding. */

/** Number of registers. */
export const KEYS = 16;
/** Length of a command without its padding, in bytes. */
export const COMMAND_BYTES = 8;
/** The bit of a command's second word that marks a write. */
export const WRITE = 0x100;
