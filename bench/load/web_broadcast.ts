/**
 * One event to 5,000 WebSockets on two replicas that share Redis, against Socket.IO with its Redis
 * adapter and the native addon of ws, on Node.js 24. It measures the CPU time of the replicas and of
 * Redis, and the replicas' resident memory. Linux only; needs redis-server, npm, and `ulimit -n`
 * above 5,100.
 */
import { findNode } from "../../.ci/_programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { connectWebSocket, type WebSocketConnection } from "../../web/mod.ts";
import { installNodePeers } from "./_http_node_peers.ts";
import { spawnSubject, startSubject, type Subject } from "./_load.ts";

const SOCKETS = 5_000;
/** How many connections are opened at once. */
const BATCH = 100;
const WARM_UP_EVENTS = 30;
const EVENTS = 100;
const ROUNDS = 3;
const TICK_MS = 10;
const MESSAGE = "x".repeat(100);
const PACKAGES = [
  "socket.io@4.8.4",
  "@socket.io/redis-adapter@8.3.0",
  "ioredis@5.11.1",
  "bufferutil@4.0.9",
];

interface Contender {
  start(redisUrl: string): Promise<Subject>;
  /** Returns a socket that is in the room. */
  join(port: number): Promise<WebSocketConnection>;
}

interface Cost {
  /** The CPU time for one event. */
  cpuMs: number;
  residentBytes: number;
}

const OURS: Contender = {
  start: (redisUrl) => startSubject("_broadcast_server.ts", redisUrl),
  async join(port) {
    const socket = await connectWebSocket(`ws://127.0.0.1:${port}/`, { compression: false });
    await socket.receive();
    return socket;
  },
};

/** Socket.IO's packets: the server opens with 0, each side sends 40, and a ping 2 gets a pong 3. */
function socketIo(node: string, folder: string): Contender {
  const script = `${import.meta.dirname}/_broadcast_node_server.mjs`;
  return {
    start: (redisUrl) => spawnSubject(node, [script, folder, redisUrl]),
    async join(port) {
      const url = `ws://127.0.0.1:${port}/socket.io/?EIO=4&transport=websocket`;
      const socket = await connectWebSocket(url, { compression: false });
      await socket.receive();
      socket.send("40");
      await socket.receive();
      return socket;
    },
  };
}

function cpuMsOf(pid: number): number {
  const stat = Deno.readTextFileSync(`/proc/${pid}/stat`);
  const [userTicks, systemTicks] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(12, 14);
  return (Number(userTicks) + Number(systemTicks)) * TICK_MS;
}

function residentBytesOf(pid: number): number {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)![1]) * 1_024;
}

const sum = (values: number[]): number => values.reduce((total, value) => total + value);

async function measure(contender: Contender, redisUrl: string, redisPid: number): Promise<Cost> {
  await using stack = new AsyncDisposableStack();
  const replicas: Subject[] = [];
  while (replicas.length < 2) {
    replicas.push(stack.adopt(await contender.start(redisUrl), (replica) => replica.stop()));
  }

  let received = 0;
  const join = async (_: unknown, index: number) => {
    const socket = await contender.join(replicas[index % 2]!.port);
    stack.defer(() => socket.terminate());
    socket.onMessage((message) => {
      if (message === "2") socket.send("3");
      else if (String(message).includes(MESSAGE)) received++;
    });
  };
  for (let open = 0; open < SOCKETS; open += BATCH) {
    await Promise.all(Array.from({ length: BATCH }, join));
  }

  // Each event reaches everyone before the next is sent, so that no write carries two.
  const publish = async (events: number) => {
    for (let event = 0; event < events; event++) {
      received = 0;
      const url = `http://127.0.0.1:${replicas[event % 2]!.port}/publish`;
      await (await fetch(url, { method: "POST", body: MESSAGE })).arrayBuffer();
      await until("every socket has the event", () => received === SOCKETS);
    }
  };
  const pids = replicas.map(({ pid }) => pid);
  const totalCpuMs = () => sum([...pids, redisPid].map(cpuMsOf));

  await publish(WARM_UP_EVENTS);
  const beforeMs = totalCpuMs();
  await publish(EVENTS);
  return {
    cpuMs: (totalCpuMs() - beforeMs) / EVENTS,
    residentBytes: sum(pids.map(residentBytesOf)),
  };
}

function printMedians(group: string, unit: string, ourValues: number[], peerValues: number[]) {
  const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1]!;
  const [ours, peerValue] = [median(ourValues), median(peerValues)];
  // Less is better: the ratio is turned round.
  const ratio = peerValue / ours;
  console.log(JSON.stringify({ group, ours, peer: "Socket.IO", peerValue, ratio, unit }));
}

const folder = await installNodePeers(PACKAGES);
if (folder === undefined) Deno.exit(1);

const port = freePort();
const redisUrl = `redis://127.0.0.1:${port}`;
const redis = new Deno.Command("redis-server", {
  args: ["--bind", "127.0.0.1", "--port", `${port}`, "--save", ""],
  stdout: "null",
}).spawn();
try {
  await (await eventually(() => RedisClient.connect(redisUrl))).close();
  const peer = socketIo(await findNode("24"), folder);
  const ours: Cost[] = [];
  const theirs: Cost[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    ours.push(await measure(OURS, redisUrl, redis.pid));
    theirs.push(await measure(peer, redisUrl, redis.pid));
  }

  const rows = [
    ["CPU time", "ms", "cpuMs"],
    ["memory of both replicas", "bytes", "residentBytes"],
  ] as const;
  for (const [name, unit, key] of rows) {
    const valuesOf = (costs: Cost[]) => costs.map((cost) => cost[key]);
    printMedians(`One event to 5,000 sockets, ${name}`, unit, valuesOf(ours), valuesOf(theirs));
  }
} finally {
  redis.kill();
  await redis.status;
  await Deno.remove(folder, { recursive: true });
}
