/** The parts of `rpc/grpc` that other units of the package use. Users cannot import this file. */
export { GRPC_COMMANDS } from "./command.ts";
