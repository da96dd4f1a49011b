import type { RpcStream } from "../connection/channel.ts";
import { BaseRpcClient, type BaseRpcClientOptions } from "../calls/base_client.ts";

/** A client like that of `RpcClient.over()`, without the code that opens URLs. */
export class StreamRpcClient extends BaseRpcClient {
  /**
   * Makes a client over streams that `open` gives: one now, and another after each lost connection.
   */
  static over(
    open: () => Promise<RpcStream>,
    options: BaseRpcClientOptions,
  ): Promise<StreamRpcClient> {
    return new StreamRpcClient("the stream", async () => await open(), options).start();
  }
}
