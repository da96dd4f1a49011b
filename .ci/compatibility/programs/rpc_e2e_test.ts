// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { AsyncLocalStorage } from "node:async_hooks";
import { acrossReleases, corrected } from "./releases.ts";

const user = new AsyncLocalStorage();
const services = { Session: { name: () => user.getStore() ?? "nobody" } };

const OPENERS = {
  "serve(stream)": (rpc, server) => {
    const { port1, port2 } = new MessageChannel();
    void server.serve(rpc.fromMessagePort(port2));
    return rpc.RpcClient.over(() => rpc.fromMessagePort(port1));
  },
  "RpcClient.connect(server)": (rpc, server) => rpc.RpcClient.connect(server),
};

/** Makes a program in which two users each open a connection, and ask who they are. */
function askNames(open, optionsOf = () => ({})) {
  return async (release) => {
    const rpc = await release.load("rpc");
    await using server = new rpc.RpcServer({ services, ...optionsOf(release) });
    await using ada = await user.run("ada", () => open(rpc, server));
    await using bob = await user.run("bob", () => open(rpc, server));
    return [await ada.call("Session.name"), await bob.call("Session.name")];
  };
}

const inheriting = ({ version }) => version === "now" ? { inheritContext: true } : {};

for (const [name, open] of Object.entries(OPENERS)) {
  acrossReleases(
    `calls over \`${name}\` do not get the stores of its caller`,
    { "0.5.0": ["nobody", "nobody"], now: ["nobody", "nobody"] },
    askNames(open),
  );

  acrossReleases(
    `with \`inheritContext\`, calls over \`${name}\` get them`,
    { "0.4.0": ["ada", "bob"], now: ["ada", "bob"] },
    askNames(open, inheriting),
  );
}

acrossReleases(
  "with `inheritContext`, calls to a port do not get the stores of whoever opened it",
  { now: ["nobody", "nobody"] },
  askNames(async (rpc, server) => {
    await server.listen({ port: 0 });
    return await rpc.RpcClient.connect(server.url);
  }, inheriting),
);

corrected(
  "An RPC method got a string in place of a `URL`, with no warning",
  { "0.5.0": ["string", false], now: ["string", true] },
  async ({ flags }) => {
    const code = `import { RpcClient, RpcServer } from "@groundwork/std/rpc";
      await using server = new RpcServer({ services: { S: { kindOf: (value) => typeof value } } });
      await using client = await RpcClient.connect(server);
      console.log(await client.call("S.kindOf", [new URL("http://localhost/")]));`;
    const args = ["eval", ...flags, code];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    const [printed, warnings] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
    return [printed.trim(), warnings.includes("GROUNDWORK_SENT_AS_JSON")];
  },
);
