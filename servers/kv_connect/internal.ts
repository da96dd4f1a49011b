/** The parts of `servers/kv_connect` that other units of the package use. Users cannot import this file. */
export { clientKey, decodeKey, encodeKey, storedKey } from "./_keys.ts";
