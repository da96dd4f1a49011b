/** The command lines as processes: pipes, exit codes, signals and files. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { encodeText } from "../_internal/text_file.ts";

const ignore = Deno.build.os === "windows";
const IMPORT_MAP = `--import-map=${import.meta.resolve("../import_map.json")}`;
const CLI = ["run", "-A", IMPORT_MAP, import.meta.resolve("./cli.ts")];

async function start(args: string[], input: string | Uint8Array): Promise<Deno.ChildProcess> {
  const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
  const child = new Deno.Command(Deno.execPath(), { args, ...pipes }).spawn();
  await new Blob([input as BlobPart]).stream().pipeTo(child.stdin);
  return child;
}

async function run(args: string[], input: string | Uint8Array = "") {
  const { code, stdout, stderr } = await (await start(args, input)).output();
  return { code, text: await new Blob([stdout, stderr]).text() };
}

ifAllowed.test("`monkey` fails when a piped program does", async () => {
  assertEquals((await run([...CLI, "monkey"], "3*\n")).code, 1);
  const { code, text } = await run([...CLI, "monkey", "-"], "puts(6 * 7); 1 / 0");
  assertEquals([code, ...text.split("\n", 2)], [1, "42", "error: division by zero"]);
});

ifAllowed.test("`monkey` reads a pipe as it reads a file: UTF-16, CR, and no other code page", async () => {
  const utf16 = encodeText('// note\rputs("é")\r', { encoding: "utf-16le", mark: true });
  for (const args of [["monkey"], ["monkey", "-"]]) {
    const { code, text } = await run([...CLI, ...args], utf16);
    assertEquals([code, text.split("\n")[0]], [0, "é"]);
  }
  const latin1 = await run([...CLI, "monkey"], Uint8Array.of(34, 0xe9, 34, 10));
  assertEquals(latin1.code, 1);
  assertStringIncludes(latin1.text, "UTF-8");
});

ifAllowed.test("`monkey` ends when the reader of its output has left", async () => {
  const child = await start(
    [...CLI, "monkey", "--max-steps=200000", "-"],
    "while (true) { puts(1) }",
  );
  await child.stdout.cancel();
  assertEquals([await new Response(child.stderr).text(), (await child.status).code], ["", 0]);
});

ifAllowed.test(
  "Ctrl-C ends an endless loop of the REPL and keeps its definitions",
  { ignore },
  async () => {
    const program = `
    import { Interrupt } from "${import.meta.resolve("./monkey/_interrupt.ts")}";
    import { MonkeyRepl } from "${import.meta.resolve("./monkey/repl.ts")}";
    using interrupt = new Interrupt();
    await interrupt.ready;
    const repl = new MonkeyRepl({ timeoutMs: 60000, functions: { press: () => Deno.kill(Deno.pid, "SIGINT") } });
    for (const line of ["let kept = 41", "press(); while (true) {}", "kept + 1"]) {
      console.log(repl.feed(line, { signal: interrupt.next() }).text);
    }`;
    const { text } = await run(["run", "-A", IMPORT_MAP, "-"], program);
    assertStringIncludes(text, "the run was aborted");
    assertStringIncludes(text, "\n42\n");
  },
);

ifAllowed.test("`json set` keeps the mode of a file, whatever the umask", { ignore }, async () => {
  const file = await Deno.makeTempFile();
  try {
    await Deno.chmod(file, 0o666);
    assertEquals(await run([...CLI, "json", "set", file, "/a", "1"]), { code: 0, text: "" });
    assertEquals((await Deno.stat(file)).mode! & 0o777, 0o666);
  } finally {
    await Deno.remove(file);
  }
});
