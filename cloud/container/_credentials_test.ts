import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { credentialsFor } from "./_credentials.ts";
import { replace } from "./_test_kernel.ts";

Deno.test("`credentialsFor()` reads a helper's login, its token, and its failures", async () => {
  using stack = new DisposableStack();
  const { path } = stack.use(temporaryFolder()), { get } = Deno.env;
  Deno.writeTextFileSync(`${path}/config.json`, '{"credsStore":"test"}');
  replace(stack, Deno.env, "get", (name: string) => name === "DOCKER_CONFIG" ? path : get(name));
  const failure = "Cannot get a login from docker-credential-test: ";
  for (
    const [code, text, expected] of [
      [0, '{"Username":"ada","Secret":"pw"}', [{ username: "ada", password: "pw" }]],
      [0, '{"Username":"<token>","Secret":"t"}', [{ identitytoken: "t" }]],
      [1, "credentials not found in native keychain", [{}]],
      [1, "locked\nmore", [`${failure}locked`, {}]],
      [3, "", [`${failure}it exited with 3`, {}]],
    ] as const
  ) {
    const output = () => ({
      success: code === 0,
      code,
      stdout: Buffer.from(text),
      stderr: Buffer.of(),
    });
    replace(stack, Deno, "Command", function () {
      return { spawn: () => ({ stdin: new WritableStream(), output }) };
    });
    const seen: unknown[] = [];
    seen.push(await credentialsFor("registry.example", (message) => seen.push(message)));
    assertEquals(seen, [...expected]);
  }
});
