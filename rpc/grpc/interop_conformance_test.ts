/**
 * gRPC's interoperability cases, against ourselves and both ways with grpc-js. For the latter a
 * checkout of github.com/grpc/grpc-node is expected in `$GROUNDWORK_SUITES/grpc-node`, with npm's
 * `@grpc/grpc-js` and `@grpc/proto-loader` as `packages/grpc-js` and `packages/proto-loader`, and with
 * `lodash`, `minimist` and `google-auth-library`.
 */
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { SUITES } from "../../_internal/testing/suites.ts";
import { INTEROP_CASES, runInteropCase, startInteropServer } from "./_test_interop.ts";

const folder = `${SUITES}/grpc-node`;

let hasSuite = true;
try {
  Deno.statSync(`${folder}/packages/grpc-js/package.json`);
} catch {
  hasSuite = false;
}
const missing = hasSuite ? "" : " (ignored: no grpc-node in GROUNDWORK_SUITES)";

/** The peer's server listens everywhere; a test's has to stay on this machine. */
const ON_LOOPBACK = `
const { Server } = require("${folder}/packages/grpc-js");
const { bindAsync } = Server.prototype;
Server.prototype.bindAsync = function (address, credentials, callback) {
  bindAsync.call(this, address.replace("0.0.0.0", "127.0.0.1"), credentials, (error, port) => {
    console.log("listening on " + port);
    callback(error, port);
  });
};`;

for (const name of Object.keys(INTEROP_CASES)) {
  ifAllowed.test(`gRPC interop: ${name}, our client and our server`, async () => {
    await using server = await startInteropServer();
    await runInteropCase(name, `127.0.0.1:${server.port}`);
  });
}

Deno.test({
  name: `gRPC interop: grpc-js's client against our server${missing}`,
  ignore: !hasSuite,
  async fn(test) {
    await using server = await startInteropServer();
    for (const name of Object.keys(INTEROP_CASES)) {
      await test.step(name, async () => {
        const { success, stdout, stderr } = await new Deno.Command("node", {
          args: [
            `${folder}/test/interop/interop_client.js`,
            "--server_host=127.0.0.1",
            `--server_port=${server.port}`,
            `--test_case=${name}`,
          ],
        }).output();
        const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes).trim();
        assert(success, text(stderr));
        assertEquals(text(stdout).split("\n").at(-1), `OK: ${name}`);
      });
    }
  },
});

Deno.test({
  name: `gRPC interop: our client against grpc-js's server${missing}`,
  ignore: !hasSuite,
  async fn(test) {
    const preload = await Deno.makeTempFile({ suffix: ".cjs" });
    await Deno.writeTextFile(preload, ON_LOOPBACK);
    const child = new Deno.Command("node", {
      args: ["--require", preload, `${folder}/test/interop/interop_server.js`, "--port=0"],
      stdout: "piped",
      stderr: "null",
    }).spawn();
    const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    try {
      let output = "";
      while (!/listening on \d+\n/.test(output)) {
        const { done, value } = await reader.read();
        assert(!done, `grpc-js's server did not start: ${output}`);
        output += value;
      }
      const port = /listening on (\d+)\n/.exec(output)![1];
      for (const name of Object.keys(INTEROP_CASES)) {
        await test.step(name, () => runInteropCase(name, `127.0.0.1:${port}`));
      }
    } finally {
      child.kill("SIGKILL");
      await reader.cancel();
      await child.status;
      await Deno.remove(preload);
    }
  },
});
