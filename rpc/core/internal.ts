/**
 * The server, and a client that dials nothing itself, for units that bring their own connections.
 * `../mod.ts` would also bring the balancers, the registry's HTTP server and an HTTP client.
 */
export type { RpcStream } from "../connection/channel.ts";
export { RpcServer } from "../server.ts";
export { StreamRpcClient } from "./stream_client.ts";
