import { ConnectClient, connectSubject, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { systemClock } from "../../_internal/time.ts";
import { KvConnectServer } from "./mod.ts";

serverContract<KvConnectServer>({
  ...connectSubject,
  name: "KvConnectServer",
  start: (options) => KvConnectServer.start({ token: TOKEN, ...options }),
  startOnFolder: (path) =>
    KvConnectServer.start({ token: TOKEN, port: 0, path, limits: { valueBytes: 200_000 } }),
  async startMinute({ url }) {
    await using writer = new ConnectClient(url);
    await writer.put("minute", "1", systemClock.now() + 59_000);
    return async () => {
      await using reader = new ConnectClient(url);
      return await reader.get("minute") === undefined;
    };
  },
});
