import { serverContract } from "../../_internal/testing/server_contract.ts";
import { connectSubject, TOKEN } from "../../_internal/testing/kv_connect.ts";
import { ShardedNode } from "./mod.ts";

serverContract<ShardedNode>({
  ...connectSubject,
  name: "ShardedNode",
  start: (options) => ShardedNode.start({ token: TOKEN, ...options }),
  startOnFolder: (path) =>
    ShardedNode.start({
      token: TOKEN,
      port: 0,
      path,
      limits: { valueBytes: 200_000 },
      settings: { reserveBytes: 2 ** 20 },
    }),
  notApplicable: {
    ...connectSubject.notApplicable,
    "clock": "the simulator moves its clock",
  },
});
