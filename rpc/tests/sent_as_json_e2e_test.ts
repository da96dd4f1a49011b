// Needs Deno: the warning comes once in a process, so each case starts one.
import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const PROGRAM = `
import * as rpc from "${import.meta.resolve("../mod.ts")}";

const codecs = [rpc[Deno.args[0]]];
const services = { Cal: { today: () => Temporal.Now.plainDateISO(), take() {} } };
await using server = new rpc.RpcServer({ services, codecs });
await using client = await rpc.RpcClient.connect(server, { codecs });
await client.call("Cal.today", [new Date(), new (class { toJSON() { return 1; } })()]);
await client.call("Cal.take", [{ link: new URL("https://example.com/") }]);
await client.call("Cal.take", [Temporal.Now.instant()]);
`;

ifAllowed.test("The first argument that loses its built-in class causes a warning", async () => {
  for (const codec of ["messagePackCodec", "cborCodec", "jsonCodec"]) {
    const { stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["eval", ...STD_FLAGS, PROGRAM, codec],
    }).output();
    const output = new TextDecoder().decode(stderr);
    const warnings = output.match(/GROUNDWORK_SENT_AS_JSON.*?,/g);
    assertEquals([...warnings ?? []], [
      "GROUNDWORK_SENT_AS_JSON] Warning: Cal.take() gets the toJSON() of a URL,",
    ], `${codec}: ${output}`);
  }
});
