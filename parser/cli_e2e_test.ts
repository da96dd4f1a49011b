/** The command lines as processes: pipes, exit codes, signals and files. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";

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

ifAllowed.test("`monkey` reads a pipe as it reads a file: a byte order mark, CR, and only UTF-8", async () => {
  const utf16 = Uint8Array.of(0xff, 0xfe, 0x31, 0x00);
  const latin1 = Uint8Array.of(0x22, 0xe9, 0x22, 0x0a);
  for (const args of [["monkey"], ["monkey", "-"]]) {
    const { code, text } = await run([...CLI, ...args], '\ufeff// note\rputs("é")\r');
    assertEquals([code, text.split("\n")[0]], [0, "é"]);

    for (const bytes of [utf16, latin1]) {
      const refused = await run([...CLI, ...args], bytes);
      assertEquals(refused.code, 1);
      assertStringIncludes(refused.text, "Cannot read <stdin>: it is not UTF-8");
    }
  }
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
