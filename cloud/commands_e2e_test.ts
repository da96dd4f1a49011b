// @ts-nocheck: tests need no type annotations
/** Walks all commands of `groundwork`, and checks what `docs/reference/conventions.md` promises of them. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { readdirSync } from "node:fs";
import { isUnderGroundwork, setProgramName } from "../_internal/cli/command_name.ts";
import { aliasesOf, optionsOf, shownEntries, walkCommands } from "../_internal/cli/commands.ts";
import { formatCompletions } from "../_internal/cli/completions.ts";
import { readCommand } from "../_internal/cli/run_commands.ts";
import { serverFlags } from "../_internal/cli/server_options.ts";
import { makeCertificates } from "../_internal/testing/certificates.ts";
import { STD_FLAGS } from "../_internal/testing/deno.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { isInstalled } from "../_internal/testing/programs.ts";
import { until } from "../_internal/testing/until.ts";
import { commandTable, NAMES, SECTIONS } from "./command_table.ts";
import { CATALOG } from "./services/catalog.ts";

const PROGRAM = "npx groundwork";
const SERVER_FLAGS = optionsOf({ options: serverFlags(0) }).map(({ name }) => name);
const SERVERS = Object.entries(SECTIONS).find(([title]) => title.startsWith("Servers"))[1]
  .map(([name]) => name);
const decode = (bytes) => new TextDecoder().decode(bytes);

/** Runs something as `groundwork` would. */
async function underGroundwork(run) {
  assert(!isUnderGroundwork());
  setProgramName(PROGRAM);
  try {
    return await run();
  } finally {
    setProgramName(undefined);
  }
}

/** Returns each entry below the root, with its path and the names that its help lists. */
function allEntries() {
  return underGroundwork(async () => {
    const all = [];
    for await (const [path, entry] of walkCommands(commandTable())) {
      const names = entry.commands && shownEntries(entry).map(([name]) => name);
      if (path.length > 0) all.push({ path, name: path.join(" "), entry, names });
    }
    return all;
  });
}

/** Runs many command lines in one process, in an empty folder that must stay empty. */
async function runAll(lines) {
  using folder = temporaryFolder();
  const source = `
    import { setProgramName } from "${import.meta.resolve("../_internal/cli/command_name.ts")}";
    import { findCommand } from "${import.meta.resolve("./command_table.ts")}";
    setProgramName("${PROGRAM}");
    for (const [word, ...rest] of ${JSON.stringify(lines)}) {
      const { file, args } = findCommand(word, rest);
      const code = await (await import(file.href)).runProgram(args);
      console.log("\\0" + code + "\\0");
      console.error("\\0");
    }`;
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", ...STD_FLAGS, "--unstable-net", source],
    cwd: folder.path,
    env: { NO_COLOR: "1" },
    stdin: "null",
  }).output();
  assertEquals([...Deno.readDirSync(folder.path)], []);
  const outs = decode(stdout).split("\0");
  const errs = decode(stderr).split("\0\n");
  assertEquals(errs.length, lines.length + 1, `${lines[errs.length - 1]}: ${errs.at(-1)}`);
  return lines.map((_, i) => ({ out: outs[2 * i], code: Number(outs[2 * i + 1]), err: errs[i] }));
}

/** Returns command lines with a typo, each with the word that was meant. */
function typosOf(entries) {
  const cases = [];
  for (const { path, name, entry, names } of entries) {
    const option = optionsOf(entry).find(({ name, help }) => help !== null && name.length > 3);
    if (names) {
      const meant = names.find(({ length }) => length > 4) ?? names[0];
      cases.push([[...path, meant.slice(0, -1)], meant], [[...path, `${meant}e`], meant]);
    } else if (option && !name.startsWith("git ") && name !== "containers runtime") {
      cases.push([[...path, `--${option.name}x`], `--${option.name}`]);
    }
  }
  return cases;
}

let helpsAndTypos;

/** Loading all commands costs more than running them, so two tests share one process. */
function runHelpsAndTypos() {
  return helpsAndTypos ??= allEntries().then(async (entries) => {
    const helps = entries.map(({ path }) => [...path, "--help"]);
    const results = await runAll([...helps, ...typosOf(entries).map(([line]) => line)]);
    return { helps: results.slice(0, helps.length), typos: results.slice(helps.length) };
  });
}

/** Splits an example as a shell would, up to its first pipe or redirection. */
function splitWords(example) {
  const words = example.match(/(?:'[^']*'|"(?:\\.|[^"])*"|[^\s'"])+/g) ?? [];
  const end = words.findIndex((word) => /^[<>|&]/.test(word));
  return words.slice(0, end < 0 ? undefined : end)
    .map((word) => word.replace(/'([^']*)'|"((?:\\.|[^"])*)"/g, "$1$2"));
}

ifAllowed.test("every command has its own help, with examples that it accepts", async () => {
  const entries = await allEntries();
  assert(entries.length > 300);
  const { helps: results } = await runHelpsAndTypos();
  const problems = [];
  for (const [i, { name, entry }] of entries.entries()) {
    const { code, out } = results[i];
    const check = (holds, what) => holds || problems.push(`${name}: ${what}`);
    check(code === 0, `--help exits with ${code}`);
    check(!out.includes("deno task"), "its help is not spelled as the user runs it");
    if (entry.commands) continue;
    check(entry.examples.length > 0, "no example");
    for (const example of entry.examples) {
      check(out.includes(`${PROGRAM} ${name} ${example}`.trimEnd()), `its help lacks ${example}`);
      try {
        readCommand(entry, splitWords(example));
      } catch (error) {
        check(false, `${example}: ${error.message}`);
      }
    }
    for (const alias of Object.keys(aliasesOf(entry)).filter(({ length }) => length > 1)) {
      check(!new RegExp(`^  --${alias}(?![\\w-])`, "m").test(out), `its help shows --${alias}`);
    }
    // Git's commands have git's options.
    const lists = /^(?:List|Show)\b/.test(entry.summary) && !name.startsWith("git ");
    check(!lists || optionsOf(entry).some(({ name }) => name === "json"), "no --json");
  }
  assertEquals(problems, []);
});

/** Lists the start of each command that the source advises, up to its first placeholder. */
function listAdvisedCommands() {
  const root = new URL("../", import.meta.url);
  const paths = ["web", "cache", "orm", "rpc", "kv", "raft", "git", "parser", "servers", "cloud"]
    .flatMap((top) =>
      readdirSync(new URL(top, root), { recursive: true }).map((p) => `${top}/${p}`)
    )
    .filter((path) => path.endsWith(".ts") && !/_test[._]|testdata/.test(path));
  return paths.flatMap((path) => {
    const source = Deno.readTextFileSync(new URL(path, root));
    return source.match(/(?<=\b(?:commandLine|portableCommandLine)\(\[?["`])[^"`$]+/g) ?? [];
  });
}

ifAllowed.test("each command that a message advises exists, with its options (Deno)", async () => {
  const entries = await allEntries();
  const lines = new Set(listAdvisedCommands());
  assert(lines.size > 40);

  const problems = [...lines].filter((line) => {
    const words = line.trim().split(" ");
    const { entry, path } = entries.findLast(({ name }) => `${line} `.startsWith(`${name} `)) ?? {};
    if (entry === undefined) return true;
    const rest = words.slice(path.length);
    if (entry.commands) return rest.length > 0;

    const known = [...optionsOf(entry).map(({ name }) => name), ...Object.keys(aliasesOf(entry))];
    return rest.filter((word) => word.startsWith("-") && word !== "--help")
      .some((word) => !known.includes(word.replace(/^-+/, "")));
  });
  assertEquals(problems, []);
});

ifAllowed.test("no command has two places in the help, and a service's command has its name", async () => {
  assertEquals([...new Set(NAMES)], NAMES);
  const entries = await allEntries();
  const elsewhere = entries.filter(({ path, entry }) => path.length > 1 && entry.name);
  assertEquals(elsewhere.map(({ name }) => name), []);
  const withoutCommand = CATALOG.filter(({ name, isDemo }) => !isDemo && !NAMES.includes(name));
  assertEquals(withoutCommand.map(({ name }) => name), ["sqlite", "console"]);
});

ifAllowed.test("a typo gets a suggestion, and creates nothing", async () => {
  const cases = typosOf(await allEntries());
  const { typos: results } = await runHelpsAndTypos();
  const problems = cases.flatMap(([line, meant], i) => {
    const { code, err } = results[i];
    // Git and `docker run` have exit codes of their own.
    const isRefused = code === 2 || (code !== 0 && /^(?:git|containers)$/.test(line[0]));
    const isSuggested = new RegExp(`(?:mean|similar)[^]*${meant}`).test(err);
    return isRefused && isSuggested ? [] : [`${line.join(" ")}: ${code} ${err}`];
  });
  assertEquals(problems, []);
});

for (const name of SERVERS) {
  ifAllowed.test(`\`groundwork ${name} serve\` takes the options of every server`, async () => {
    const { entry } = (await allEntries()).find((it) => it.name === `${name} serve`);
    const shown = optionsOf(entry).filter(({ help }) => help !== null).map(({ name }) => name);
    const refused = Object.keys(entry.refuses ?? {});
    assertEquals(
      SERVER_FLAGS.filter((flag) => shown.includes(flag) === refused.includes(flag)),
      [],
    );
    // These two need more than a folder, and have tests of their own.
    if (name === "containers" || name === "platform") return;
    assertEquals(refused.filter((flag) => flag !== "data"), []);

    using folder = temporaryFolder();
    const { cert, key } = makeCertificates();
    const files = { "password-file": "open-sesame\n", "tls-cert": cert, "tls-key": key };
    const args = [name, "serve", "--port", "0", "--host", "127.0.0.1", "--log-format", "json"];
    for (const [flag, text] of Object.entries(files)) {
      Deno.writeTextFileSync(`${folder.path}/${flag}`, text);
      args.push(`--${flag}`, flag);
    }
    Deno.mkdirSync(`${folder.path}/state`);
    if (!refused.includes("data")) args.push("--data", "state");
    if (name === "proxy") args.push("--upstream", "127.0.0.1:9");
    await using server = new Deno.Command("sh", {
      args: ["-c", 'exec "$@" >output 2>&1', "sh", Deno.execPath(), "run", "-A", ...STD_FLAGS]
        .concat("--unstable-net", import.meta.resolve("./groundwork.ts"), args),
      cwd: folder.path,
      stdin: "null",
    }).spawn();
    let hasEnded = false;
    const ended = server.status.then(() => hasEnded = true);
    const output = () => Deno.readTextFileSync(`${folder.path}/output`);
    const address = /^(?!\{).*\w+:\/\/(?:[^\s@]*@)?127\.0\.0\.1:([1-9]\d*)/m;
    await until(() => [...Deno.readDirSync(folder.path)].some(({ name }) => name === "output"));
    await until(() => hasEnded || address.test(output()));
    assert(!hasEnded, output());
    (await Deno.connect({ hostname: "127.0.0.1", port: Number(address.exec(output())[1]) }))
      .close();
    server.kill("SIGTERM");
    await ended;
    assertEquals((await server.status).code, 0, output());
    assert(!output().includes("sesame"), output());
  });
}

/** Scripts that print what a shell offers for `$LINE`, with the completions in `$SCRIPT`. */
const COMPLETERS = {
  bash: `. "$SCRIPT"; read -ra COMP_WORDS <<< "$LINE"; [[ $LINE == *' ' ]] && COMP_WORDS+=('')
    COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _groundwork; printf '%s\\n' "\${COMPREPLY[@]}"`,
  zsh: `compdef() { : }; _files() { : }; compadd() { shift; print -l -- \${(M)@:#$PREFIX*} }
    . "$SCRIPT"; words=("\${(@s: :)LINE}"); CURRENT=$#words; PREFIX=$words[-1]; _groundwork`,
  fish: `source $SCRIPT; complete -C "$LINE"`,
};

for (const [shell, completer] of Object.entries(COMPLETERS)) {
  const ignore = !isInstalled(shell);
  const name = `${shell} completes commands and options${ignore ? " (not installed)" : ""}`;
  ifAllowed.test(name, { ignore }, async () => {
    using folder = temporaryFolder();
    const script = await underGroundwork(() => formatCompletions(shell, commandTable()));
    Deno.writeTextFileSync(`${folder.path}/.script`, script);
    const offers = async (line) => {
      const { stdout, stderr } = await new Deno.Command(shell, {
        args: ["-c", completer],
        cwd: folder.path,
        env: { SCRIPT: "./.script", LINE: `groundwork ${line}` },
      }).output();
      assertEquals(decode(stderr), "");
      return decode(stdout).split("\n").filter(Boolean).sort();
    };
    assertEquals(await offers("pos"), ["postgres"]);
    assertEquals(await offers("redis ser"), ["serve"]);
    assertEquals(await offers("prometheus serve --port 1 --tls-"), ["--tls-cert", "--tls-key"]);
    assertEquals(await offers("start redis rab"), ["rabbitmq"]);
    assertEquals(await offers("start --data rab"), []);
    assertMatch((await offers("git cherry-p")).join(), /^cherry-pick$/);
    assertStringIncludes((await offers("kv ")).join(), "scan");
  });
}
