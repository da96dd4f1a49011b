/** The commands of Redis that take a count or a limit, asked for a few of many items. */
import { LATER_SYNTAX, SYNTAX } from "../../servers/redis/commands/_syntax.ts";
import { runCommands } from "../../servers/redis/internal.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import type { Operation, Subject, Suite } from "./_suite.ts";

const TAKES_COUNT = /\b(?:count|limit):i|\bCOUNT [a-z]/;

/** The commands that add item `n` to each key. All entries of the stream are pending. */
function additions(n: number): string[] {
  return [
    `set key${n} x`,
    `hset hash f${n} x`,
    `rpush list e${n}`,
    `sadd set m${n}`,
    `zadd zset ${n} m${n}`,
    `zadd words 0 m${n}`,
    `geoadd geo ${n / 100 % 90} ${Math.floor(n / 9000)} m${n}`,
    `arinsert array e${n}`,
    `xadd stream ${n + 1}-1 f x`,
    `xadd log * f x`,
    `xreadgroup group g dead streams stream >`,
  ];
}

const NEAR = "0.1 km count 3";

const OF_FEW: Record<string, string[]> = {
  "acl|log": ["acl log 3"],
  argrep: ["argrep array 0 1000000 match e limit 3"],
  arlastitems: ["arlastitems array 3"],
  arscan: ["arscan array 0 1000000 limit 3"],
  blmpop: ["blmpop 1 1 list right count 3"],
  bzmpop: ["bzmpop 1 1 zset max count 3"],
  georadius: [`georadius geo 1 0 ${NEAR}`, "georadius geo 1 0 20000 km count 3 any"],
  georadius_ro: [`georadius_ro geo 1 0 ${NEAR}`],
  georadiusbymember: [`georadiusbymember geo m100 ${NEAR}`],
  georadiusbymember_ro: [`georadiusbymember_ro geo m100 ${NEAR}`],
  geosearch: [`geosearch geo frommember m100 byradius ${NEAR}`],
  geosearchstore: [`geosearchstore x geo frommember m100 byradius ${NEAR}`],
  "hotkeys|start": ["hotkeys start metrics 1 cpu count 3", "hotkeys stop", "hotkeys reset"],
  hrandfield: ["hrandfield hash 3", "hrandfield hash -3 withvalues"],
  hscan: ["hscan hash 0 count 3"],
  lmpop: ["lmpop 1 list right count 3"],
  lpop: ["lpush list a b c", "lpop list 3"],
  lpos: ["lpos list e3 count 1"],
  lrem: ["lpush list a a", "lrem list 2 a", "rpush list a a", "lrem list -2 a"],
  "memory|usage": ["hash", "list", "set", "zset", "stream", "array"].map((key) =>
    `memory usage ${key} samples 3`
  ),
  rpop: ["rpop list 3"],
  scan: ["scan 0 count 3", "scan 0 match none count 3"],
  sintercard: ["sintercard 2 set set limit 3"],
  "slowlog|get": ["slowlog get 3"],
  spop: ["spop set 3"],
  srandmember: ["srandmember set 3", "srandmember set -3"],
  sscan: ["sscan set 0 count 3"],
  xadd: ["xadd log maxlen ~ 0 limit 4 * f x"],
  xclaim: ["xclaim stream g a 0 5-1 retrycount 3"],
  xnack: ["xnack stream g fail ids 1 7-1 retrycount 3"],
  xautoclaim: ["xautoclaim stream g a 0 0 count 3", "xautoclaim stream g a 99999999 0 count 3"],
  "xinfo|stream": ["xinfo stream stream full count 3"],
  xpending: ["xpending stream g - + 3", "xpending stream g - + 3 dead"],
  xrange: ["xrange stream - + count 3"],
  xread: ["xread count 3 streams stream 0"],
  xreadgroup: [
    "xreadgroup group g dead count 3 streams stream 0",
    "xreadgroup group g b count 3 claim 0 streams stream >",
    "xnack stream g fail ids 1 9-1",
    "xreadgroup group g b count 3 claim 99999999 streams stream >",
  ],
  xrevrange: ["xrevrange stream + - count 3"],
  xtrim: ["xtrim log maxlen ~ 0 limit 4", "xtrim log minid ~ 99999999999999 limit 4 acked"],
  zintercard: ["zintercard 2 words words limit 3", "zintercard 2 set set limit 3"],
  zmpop: ["zmpop 1 zset max count 3"],
  zpopmax: ["zpopmax zset 3"],
  zpopmin: ["zpopmin zset 3"],
  zrandmember: ["zrandmember zset 3", "zrandmember zset -3"],
  zrange: ["zrange zset -inf +inf byscore limit 2 3", "zrange words + - bylex rev limit 2 3"],
  zrangebylex: ["zrangebylex words - + limit 2 3"],
  zrangebyscore: ["zrangebyscore zset -inf +inf limit 2 3"],
  zrangestore: ["zrangestore x zset -inf +inf byscore limit 2 3"],
  zrevrangebylex: ["zrevrangebylex words + - limit 2 3"],
  zrevrangebyscore: ["zrevrangebyscore zset +inf -inf limit 2 3"],
  zscan: ["zscan zset 0 count 3"],
};

/** These have to look at every item to know the first. */
const OF_ALL: Record<string, string[]> = {
  sort: ["sort list alpha limit 0 3"],
  sort_ro: ["sort_ro set alpha limit 0 3"],
};

const IN_CLUSTER: Record<string, string[]> = {
  "cluster|getkeysinslot": ["cluster getkeysinslot 15495 3"],
  "cluster|slot-stats": ["cluster slot-stats orderby key-count limit 3"],
};

function operationsOf(commands: Record<string, string[]>, isLinear = false): Operation[] {
  return Object.entries(commands).map(([name, steps]) => ({ name, steps, isLinear }));
}

function checkCoverage(): void {
  const missing = (SYNTAX + LATER_SYNTAX).split("\n").filter((line) => TAKES_COUNT.test(line))
    .map((line) => line.split(" ")[0]!)
    .filter((name) => !(name in OF_FEW || name in OF_ALL || name in IN_CLUSTER));
  if (missing.length > 0) throw new Error(`The benchmark has no example of ${missing.join(", ")}`);
}

async function openServer(
  setUp: string,
  add: (n: number) => string[],
  parameters: Record<string, string> = {},
): Promise<Subject> {
  const server = await RedisServer.start({ port: 0, version: "8.8", parameters });
  const run = (commands: string[]) => runCommands(server, commands.map((one) => one.split(" ")));
  await run([setUp]);
  return {
    grow: (from, to) => run(Array.from({ length: to - from }, (_, i) => add(from + i)).flat()),
    run: (command) => run([command]).then(() => []),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

export const REDIS_SUITES: Suite[] = [
  {
    name: "Redis",
    sizes: [2000, 20_000],
    quickSizes: [200, 1000],
    open: () =>
      openServer("xgroup create stream g 0 mkstream", additions, {
        "stream-node-max-entries": "2",
      }),
    operations() {
      checkCoverage();
      return [...operationsOf(OF_FEW), ...operationsOf(OF_ALL, true)];
    },
  },
  {
    name: "Redis Cluster",
    sizes: [2000, 20_000],
    // All keys with the tag `a` are in slot 15495.
    open: () =>
      openServer("cluster addslotsrange 0 16383", (n) => [`set {a}${n} x`], {
        "cluster-enabled": "yes",
      }),
    operations: () => operationsOf(IN_CLUSTER),
  },
];
