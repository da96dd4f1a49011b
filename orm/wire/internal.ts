/** The parts of `orm/postgres` that other units of the package use. Users cannot import this file. */
export { MessageWriter } from "./writer.ts";
export { bytesOf, MessageReader } from "./bytes.ts";
export { readServerFields } from "./_fields.ts";
export { readPassword } from "./_password_file.ts";
export { startSession } from "./_startup.ts";
export { openTransport } from "./_transport.ts";
