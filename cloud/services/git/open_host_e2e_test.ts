// @ts-nocheck: tests need no type annotations.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { Repository } from "../../../git/plumbing.ts";
import { testInNamespaces } from "../../installed/_test_namespaces.ts";
import { commandLine } from "../../stack/_test_cli.ts";

const GIT = new URL("../../../git/cli.ts", import.meta.url).href;

testInNamespaces("`git serve` beyond loopback refuses a push without a login", async () => {
  using folder = temporaryFolder();
  using _repository = Repository.init(`${folder.path}/payroll.git`, { bare: true });

  for (const [host, pushStatus] of [["0.0.0.0", 403], ["127.0.0.1", 200]]) {
    const args = commandLine(["serve", "--data", folder.path, "--host", host, "--port", "0"], GIT);
    await using server = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
    let output = "";
    for await (const text of server.stdout.pipeThrough(new TextDecoderStream())) {
      output += text;
      if (output.includes("git clone")) break;
    }

    const [, port] = /:(\d+)\/<repository>/.exec(output);
    const statusOf = async (service) => {
      const response = await fetch(
        `http://127.0.0.1:${port}/payroll.git/info/refs?service=${service}`,
      );
      await response.body?.cancel();
      return response.status;
    };
    assertEquals([await statusOf("git-upload-pack"), await statusOf("git-receive-pack")], [
      200,
      pushStatus,
    ]);
  }
});
