/** The parts of `rpc/protobuf` that other units of the package use. Users cannot import this file. */
export { linkFile } from "./_linker.ts";
export { freeFileName } from "./_names.ts";
export { parseProtoSource } from "./_proto_parser.ts";
