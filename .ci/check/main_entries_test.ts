import { assertEquals } from "@std/assert";
import { dirname } from "@std/path/posix";
import { unitOf } from "./_layers.ts";
import { filesOf } from "./downloads.ts";

const WEBSOCKET_SERVER = {
  ...{ "web": 4, "web/request": 4, "web/response": 1, "web/failures": 1 },
  ...{ "web/server": 6, "web/websocket": 17, "web/http2": 1 },
};

/**
 * What a main entry may bring besides the floor and its own unit: folders, each with its most
 * files. Whoever raises a number should first look for a lighter entrance, such as an
 * `internal.ts`.
 */
const ALLOWED: Readonly<Record<string, Record<string, number>>> = {
  parser: { "parser/json": Infinity, "parser/json/compiled": 5, "parser/regexp": 8 },
  web: { "web/proxy": Infinity, "parser/go_template/syntax": 7 },
  kv: {},
  rpc: {
    // The registry is an `App` on a server, and the client dials WebSockets through proxies.
    ...{ "web": 12, "web/server": 29, "web/static": 10, "web/middleware": 9 },
    ...{ "web/core": 2, "web/features": 8, "web/routing": 13 },
    ...{ "web/request": 28, "web/response": 11, "web/failures": 2 },
    ...{ "web/websocket": 25, "web/http_client": 20, "web/http2": 30, "web/telemetry": 2 },
  },
  raft: {
    ...{ "rpc": 17, "rpc/calls": 10, "rpc/connection": 10, "rpc/codecs": 6, "rpc/balancing": 1 },
    ...{ "rpc/http": 3, "rpc/core": 4 },
    ...WEBSOCKET_SERVER,
  },
  cache: {},
  orm: {},
  git: { "parser/regexp": 6 },
};

for (const [name, allowed] of Object.entries(ALLOWED)) {
  Deno.test(`\`${name}\` loads only what it uses of other units`, () => {
    const foreign = [...filesOf(`${name}/mod.ts`)]
      .filter((file) => ![name, "_internal"].includes(unitOf(file)));
    const tooMany = [...Map.groupBy(foreign, (file) => dirname(file))]
      .filter(([folder, files]) => files.length > (allowed[folder] ?? 0))
      .map(([folder, files]) => `${files.length} files of ${folder}`);
    assertEquals(tooMany, []);
  });
}
