// @ts-nocheck: tests need no type annotations
/** Programs that use Deno's own features, on this commit and on 0.5.0. */
// Needs Deno: it imports the source of earlier releases.
import { TextLineStream } from "@std/streams";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { RpcClient } from "../../../rpc/mod.ts";
import { acrossReleases, corrected } from "./releases.ts";

const DIGITS = "12345678901234567890";

const SERVED = `
import { App, compress, logger } from "@groundwork/std/web";
import { RpcServer } from "@groundwork/std/rpc";

const rpc = new RpcServer({ services: { Text: { hello: () => "Hello" } } });
const echo = (request) => {
  const { socket, response } = Deno.upgradeWebSocket(request);
  socket.onmessage = ({ data }) => socket.send(data);
  return response;
};
const logged = new App().use(logger({ log() {} }), compress())
  .get("/ws", (c) => echo(c.req))
  .get("/_rpc_", (c) => rpc.fetch(c.req, c.info));
const mounting = new App().mount("/ws", echo).mount("/_rpc_", rpc);
export default { logged, mounting }[Deno.args[0]];
`;

/** Runs an application of `SERVED` under `deno serve`, and passes its address and a signal of its stop. */
async function underDenoServe(release, name, use) {
  using folder = temporaryFolder();
  const main = `${folder.path}/main.js`;
  Deno.writeTextFileSync(main, SERVED);
  await using child = new Deno.Command(Deno.execPath(), {
    args: ["serve", ...release.flags, "--host=127.0.0.1", "--port=0", main, name],
    env: { NO_COLOR: "1" },
    stderr: "piped",
  }).spawn();

  const listening = Promise.withResolvers();
  const stopped = new AbortController();
  const readLog = async () => {
    const text = child.stderr.pipeThrough(new TextDecoderStream());
    for await (const line of text.pipeThrough(new TextLineStream())) {
      const address = /Listening on http:..([\d.:]+)/.exec(line)?.[1];
      if (address !== undefined) listening.resolve(address);
      if (!line.includes("Upgrade response was not returned")) continue;

      // A server that has stopped leaves the handshake unanswered.
      stopped.abort();
      child.kill("SIGKILL");
    }
    listening.reject(new Error("deno serve did not listen"));
  };

  const reading = readLog();
  try {
    return await use(await listening.promise, stopped.signal);
  } finally {
    if (!stopped.signal.aborted) child.kill("SIGKILL");
    await reading;
  }
}

/** Resolves to the echo, or to "no echo" if the socket closes without one. */
function echoAt(address) {
  const socket = new WebSocket(`ws://${address}/ws`);
  let echo = "no echo";
  socket.onopen = () => socket.send("echo");
  socket.onmessage = ({ data }) => {
    echo = data;
    socket.close();
  };
  return new Promise((resolve) => socket.onclose = () => resolve(echo));
}

async function helloAt(address) {
  await using client = await RpcClient.connect(`ws://${address}/_rpc_`);
  return await client.call("Text.hello");
}

corrected(
  "A WebSocket behind `logger()` or other middleware stopped `Deno.serve()`",
  { "0.5.0": ["no echo", "down"], now: ["echo", "up", "Hello"] },
  (release) =>
    underDenoServe(release, "logged", async (address, stopped) => {
      const seen = [await echoAt(address), stopped.aborted ? "down" : "up"];
      return seen.includes("down") ? seen : [...seen, await helloAt(address)];
    }),
);

corrected(
  "`Deno.upgradeWebSocket()` in a mounted handler gave a socket that never opened",
  { "0.5.0": ["no echo"], now: ["echo", "Hello"] },
  (release) =>
    underDenoServe(release, "mounting", async (address) => {
      const echo = await echoAt(address);
      return echo === "echo" ? [echo, await helloAt(address)] : [echo];
    }),
);

corrected(
  "`JSON.rawJSON()` became an object in `stringify()`, in JSON patches and in RPC",
  {
    "0.5.0": [`[{"rawJSON":"${DIGITS}"}]`, `{"id":{"rawJSON":"${DIGITS}"}}`, { rawJSON: DIGITS }],
    now: [`[${DIGITS}]`, `{"id":${DIGITS}}`, BigInt(DIGITS)],
  },
  async (release) => {
    const { mergePatch, stringify } = await release.load("parser/json");
    const { messagePackCodec } = await release.load("rpc");
    const id = JSON.rawJSON(DIGITS);
    const sent = messagePackCodec.decode(messagePackCodec.encode(id));
    return [stringify([id]), JSON.stringify(mergePatch({}, { id })), sent];
  },
);

corrected(
  "`equal()` and `diff()` took any two dates or Temporal values for the same",
  { "0.5.0": [true, 0], now: [false, 1] },
  async (release) => {
    const { diff, equal } = await release.load("parser/json");
    const [before, after] = ["2025-01-15", "2025-01-16"].map((day) => Temporal.PlainDate.from(day));
    return [equal(new Date(0), new Date(1)), diff({ day: before }, { day: after }).length];
  },
);

acrossReleases(
  "a `URL` and a Temporal value reach an RPC method as strings, which a schema can restore",
  Object.fromEntries(["0.5.0", "now"].map((version) => [version, ["string", 2025]])),
  async (release) => {
    using _ = collectWarnings();
    const rpc = await release.load("rpc");
    const service = { typeOf: (link) => typeof link, year: (day) => day.year };
    const schemas = { year: ([day]) => [Temporal.PlainDate.from(day)] };
    await using server = new rpc.RpcServer().register("Cal", service, { schemas });
    await using client = await rpc.RpcClient.connect(server);
    return [
      await client.call("Cal.typeOf", [new URL("https://example.com/")]),
      await client.call("Cal.year", [Temporal.PlainDate.from("2025-01-15")]),
    ];
  },
);
