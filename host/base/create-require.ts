import * as nodeModule from "node:module";

/**
 * Node's `createRequire`, out of webpack's sight. Given a named import, webpack follows the calls into native files,
 * and replaces a call with `undefined` if its argument is computed.
 */
export const createRequire = nodeModule.createRequire;
