/**
 * The server, and a client that dials nothing itself, for units that bring their own connections.
 * `../mod.ts` would also bring the balancers, the registry's HTTP server and an HTTP client.
 */
export type { RpcStream } from "../connection/channel.ts";
export { currentPositions, markStart } from "../connection/start_position.ts";
export { runningCall } from "../context.ts";
export { NotHereError } from "../not_here_error.ts";
export { RpcError } from "../rpc_error.ts";
export { RpcServer } from "../server.ts";
export { shutdownSignal } from "../shutdown_signal.ts";
export { StreamRpcClient } from "./stream_client.ts";
