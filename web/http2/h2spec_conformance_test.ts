/** summerwind/h2spec, in strict mode. Its program must be in `PATH`. */
import { assert, assertEquals } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { startTestServer } from "./_test_server.ts";

const ignore = !isInstalled("h2spec");

for (const isSecure of [false, true]) {
  const name = `h2spec passes over ${isSecure ? "TLS" : "h2c"}`;
  Deno.test(ignore ? `${name} (ignored: h2spec is not installed)` : name, { ignore }, async () => {
    const { cert, key } = await makeCertificates();
    await using server = startTestServer(async (request) => {
      await request.bytes();
      return new Response("A response that is longer than the smallest windows");
    }, isSecure ? { tls: { cert, key } } : {});
    const { stdout } = await new Deno.Command("h2spec", {
      args: [
        "-S",
        "-o",
        "8",
        "-h",
        "127.0.0.1",
        "-p",
        `${server.port}`,
        ...isSecure ? ["-t", "-k"] : [],
      ],
    }).output();
    const report = new TextDecoder().decode(stdout);
    const [, all, passed] = /^(\d+) tests, (\d+) passed/m.exec(report) ?? [];
    assert(Number(all) > 140, report);
    assertEquals(passed, all, report.slice(report.indexOf("Failures:")));
    console.log(`${name}: ${passed} of ${all}`);
  });
}
