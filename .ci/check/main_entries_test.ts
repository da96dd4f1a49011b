import { assertEquals } from "@std/assert";
import { dirname } from "@std/path/posix";
import { unitOf } from "./_layers.ts";
import { filesOf } from "./downloads.ts";

const WEBSOCKET_SERVER = {
  ...{ "web": 3, "web/request": 4, "web/response": 1, "web/failures": 1 },
  ...{ "web/server": 4, "web/websocket": 17, "web/http2": 1 },
};

/**
 * What a main entry may bring besides the floor and its own unit: folders, each with its most
 * files. Whoever raises a number should first look for a lighter entrance, such as an
 * `internal.ts`.
 */
const ALLOWED: Readonly<Record<string, Record<string, number>>> = {
  parser: { "parser/json": Infinity, "parser/json/compiled": 8, "parser/regexp": 8 },
  web: { "web/proxy": Infinity, "parser/go_template/syntax": 7 },
  kv: {},
  rpc: {
    // Loaded on first use: the registry's HTTP server, and the client that dials WebSockets through proxies.
    ...{ "web": 7, "web/server": 30, "web/server/arrival": 1, "web/static": 1 },
    ...{ "web/routing": 8, "web/telemetry": 2, "web/forms": 1 },
    ...{ "web/request": 26, "web/response": 9, "web/failures": 2 },
    ...{ "web/websocket": 18, "web/websocket/client": 1, "web/http_client": 16, "web/http2": 24 },
  },
  raft: {
    ...{ "rpc": 18, "rpc/calls": 13, "rpc/connection": 10, "rpc/codecs": 7, "rpc/balancing": 1 },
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
