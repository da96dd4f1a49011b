import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { commandLine as arguments_, run } from "./stack/_test_cli.ts";
import { formatServices, parseStartArguments, UsageError } from "./cli.ts";

ifAllowed.test("`parseStartArguments()` reads options and refuses others", () => {
  assertEquals(parseStartArguments([]), {
    port: undefined,
    filesPort: undefined,
    redisPort: undefined,
    hostname: "127.0.0.1",
    dataDir: "data",
  });
  assertEquals(
    parseStartArguments(["--port", "0", "--files-port=1", "--host", "::1", "--data", "d"]),
    { port: 0, filesPort: 1, redisPort: undefined, hostname: "::1", dataDir: "d" },
  );
  const operated = [
    "--maxmemory",
    "2gb",
    "--stop-timeout=30",
    "--log",
    "-",
    "--log-format",
    "json",
  ];
  assertEquals(parseStartArguments([...operated, "--public-url", "https://a.example"]), {
    port: undefined,
    filesPort: undefined,
    redisPort: undefined,
    hostname: "127.0.0.1",
    dataDir: "data",
    memoryBytes: 2 * 2 ** 30,
    stopTimeoutMs: 30_000,
    log: "-",
    logFormat: "json",
    publicUrl: "https://a.example",
  });
  assertEquals(parseStartArguments(["--help"]), "help");
  for (
    const args of [["--port", "x"], ["--port", "65536"], ["--port="], ["--nope"], ["extra"], [
      "--maxmemory",
      "0",
    ], ["--log-format", "xml"]]
  ) {
    assertThrows(() => parseStartArguments(args), UsageError);
  }
});

Deno.test("`formatServices()` aligns what has several endpoints or none", () => {
  assertEquals(
    formatServices([
      {
        name: "a",
        state: "running",
        endpoints: [
          { label: "x", url: "http://h/", hint: "open it" },
          { label: "y", url: "tcp://h:1", command: "nc h 1" },
        ],
      },
      { name: "wide 字", state: "failed", endpoints: [] },
    ]),
    [
      "Service  State    Where      Talk to it",
      "a        running  http://h/  open it",
      "                  tcp://h:1  nc h 1",
      "wide 字  failed",
    ].join("\n"),
  );
});

Deno.test("`formatServices()` shortens nothing in a narrow table", () => {
  const loginUrl = "postgres://postgres:postgres@h:1";
  const endpoints = [{ label: "x", url: "postgres://h:1", loginUrl, command: `psql ${loginUrl}` }];
  const service = { name: "sql", displayName: "postgres", state: "running", endpoints } as const;
  assertEquals(formatServices([service], { columns: 40 }).split("\n"), [
    "Service   State    Where, and how to talk to it",
    `postgres  running  ${loginUrl}`,
    `                     psql ${loginUrl}`,
  ]);
});

ifAllowed.test("the command line says how it is used (e2e) (Deno)", async () => {
  const [help, none, unknown, operand, misspelt, bad, migrate] = await Promise.all([
    run(["--help"]),
    run([]),
    run(["statsu"]),
    run(["backup", "--data", "nowhere"]),
    run(["start", "--password-flie", "x"]),
    run(["start", "--port", "many"]),
    run(["migrate", "up"]),
  ]);
  assertEquals(help.code, 0);
  assertStringIncludes(help.stdout, "Permissions: --allow-net --allow-read --allow-write");
  const mistakes = [
    [none, "A command is missing: up, down, exe"],
    [unknown, 'Unknown command "statsu". Did you mean "status"? See '],
    [migrate, 'Unknown command "migrate". Did you mean "orm migrate"? See '],
    [operand, "backup needs the name of a file to write. See "],
    [misspelt, 'Unknown option "--password-flie". Did you mean "--password-file"? See '],
    [
      bad,
      '--port needs a number from 0 to 65535, not "many". See deno task groundwork start --help',
    ],
  ] as const;
  for (const [{ code, stderr }, message] of mistakes) {
    assertEquals([code, stderr.slice(0, message.length)], [2, message]);
  }
});

ifAllowed.test("`install --print` gives a unit and a Dockerfile that start the stack directly (e2e)", async () => {
  const { code, stdout } = await run(["install", "--print", "--port", "80", "--data", "/a b%c"]);
  assertEquals(code, 0);
  const command = /^ExecStart=(.*)$/m.exec(stdout)![1]!;
  assertStringIncludes(
    command,
    ` start --data "/a b%%c" --host 127.0.0.1 --password-file %d/password`,
  );
  assertStringIncludes(command, " --log - --port 80");
  assertStringIncludes(stdout, '\nEnvironment="DENO_DIR=/a b%%c/.deno" NO_COLOR=1\n');
  assertStringIncludes(stdout, '\nReadWritePaths="/a b%%c"\n');
  assertStringIncludes(stdout, "--home-dir '/a b%c' groundwork");
  const relative = await run(["install", "--print", "--data", "data"]);
  assertMatch(relative.stdout, /^ReadWritePaths="?\/.*data"?$/m);
  const entry = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(stdout)![1]!);
  assertEquals(entry.slice(0, 3), ["deno", "run", "-A"]);
  assertEquals(entry.slice(-2), ["--port", "80"]);
});

ifAllowed.test("`start` takes the password from a file or a variable, and no empty one (e2e)", async () => {
  const folder = await Deno.makeTempDir();
  const file = `${folder}/password`;
  await Deno.writeTextFile(file, "\r\n");
  const start = ["start", "--data", folder];
  const results = await Promise.all([
    run([...start, "--password-file", file]),
    run([...start, "--password-file", `${folder}/none`]),
    run(start, { GROUNDWORK_PASSWORD: "" }),
    run([...start, "--password=a", "--password-file", file]),
    run([...start, "--public-url", "stack.example.com"]),
  ]);
  await Deno.remove(folder, { recursive: true });
  assertEquals(results.map(({ code }) => code), [2, 2, 2, 2, 2]);
  const [empty, missing, variable, both, url] = results.map(({ stderr }) => stderr);
  assertStringIncludes(empty!, `The password file ${file} is empty. See `);
  assertMatch(missing!, /^Cannot read the password file: .*no such file/i);
  assertStringIncludes(variable!, "GROUNDWORK_PASSWORD is set but empty. See ");
  assertStringIncludes(both!, "--password and --password-file exclude each other. See ");
  assertMatch(url!, /^Cannot use the public URL "stack.example.com"/);
});

ifAllowed.test("`start` fails in one line when its port is taken (e2e)", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr as Deno.NetAddr;
  const data = await Deno.makeTempDir();
  const { code, stderr, stdout } = await run([
    "start",
    "console",
    "redis",
    "--console-port",
    String(port),
    "--port",
    "0",
    "--data",
    data,
  ]);
  await Deno.remove(data, { recursive: true });
  assertEquals([code, stdout], [1, ""]);
  assertEquals(
    stderr,
    `Cannot start console: port ${port} is taken; choose another with --console-port, ` +
      "or stop what listens there\n",
  );
});

ifAllowed.test("`start` prints what runs where, and stops cleanly on a signal (e2e)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  const data = await Deno.makeTempDir();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    const process = new Deno.Command(Deno.execPath(), {
      args: arguments_([
        "start",
        ...["console", "postgres", "redis"],
        "--port",
        "0",
        "--data",
        data,
      ]),
      env: { NO_COLOR: "1" },
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const reader = process.stdout.pipeThrough(new TextDecoderStream()).getReader();
    let text = "";
    while (!text.includes("Ctrl-C")) {
      const { done, value } = await reader.read();
      assert(!done, text);
      text += value;
    }
    const url = /^console +running +(http:\/\/127\.0\.0\.1:\d+\/) /m.exec(text)![1]!;
    const page = await fetch(url);
    assertStringIncludes(await page.text(), "Overview");
    // A browser that stays connected must not hold the shutdown up.
    const live = await fetch(`${url}events`);
    process.kill(signal);
    for (let end = false; !end;) {
      const { done, value } = await reader.read();
      end = done;
      text += value ?? "";
    }
    await live.body!.cancel().catch(() => {});
    const { code } = await process.status;
    assertEquals([code, await new Response(process.stderr).text()], [0, ""]);
    assert(text.endsWith("Stopping …\nStopped.\n"), text);
  }
  await Deno.remove(data, { recursive: true });
});

ifAllowed.test("`start` names the encoding of a password file that it cannot read exactly (e2e)", async () => {
  const folder = await Deno.makeTempDir();
  await Deno.writeFile(`${folder}/password`, Uint8Array.of(0x63, 0x61, 0x66, 0xe9));
  const { code, stderr } = await run([
    "start",
    "--port=0",
    "--data",
    folder,
    "--password-file",
    `${folder}/password`,
  ]);
  assertEquals(code, 2);
  assertStringIncludes(stderr, `Cannot read ${folder}/password: it is not UTF-8`);
  await Deno.remove(folder, { recursive: true });
});

ifAllowed.test("`backup` refuses a folder that is not a stack's, and leaves it as it is", async () => {
  using folder = temporaryFolder();
  Deno.mkdirSync(`${folder.path}/notes/files`, { recursive: true });
  const { code, stderr } = await run([
    "backup",
    `${folder.path}/b.tar`,
    "--data",
    `${folder.path}/notes`,
  ]);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "no stack's data in");
  const names = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name);
  assertEquals([names(folder.path), names(`${folder.path}/notes`)], [["notes"], ["files"]]);
});

ifAllowed.test("`start` names a password file with several lines", async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/pw`, "one\ntwo\n\n");
  const { code, stderr } = await run([
    "start",
    "--data",
    folder.path,
    "--password-file",
    `${folder.path}/pw`,
  ]);
  assertEquals(code, 2);
  assertStringIncludes(stderr, "/pw has more than one line");
});
