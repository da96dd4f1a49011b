/**
 * Feeds drawn names, dates, messages and encodings to everything that makes a commit. Each may
 * refuse, but Git's `fsck --strict` must accept all that was stored.
 */
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { encodeText } from "../_bytes.ts";
import { temporaryDirectory } from "../_files.ts";
import { ENV, HAVE_GIT, realGit, shell } from "../tests/_test_support.ts";
import { runCommand } from "../commands/main.ts";
import { commit, Git, GitError, MemoryRepository, Repository } from "../mod.ts";

interface Input {
  name: string;
  email: string;
  date: string;
  message: string;
  encoding: string;
}

const PLAIN: Input = {
  name: "Ada",
  email: "ada@example.com",
  date: "1600000000 +0100",
  message: "Text",
  encoding: "UTF-8",
};
/** The moments at which a representation of time ends, in milliseconds. */
const MOMENTS = [-1000, 0, 1e12, 2 ** 31 * 1000, 4102444800000, 8.64e15];
/** Every way in which JavaScript writes a date. */
const DATE_METHODS = Object.getOwnPropertyNames(Date.prototype)
  .filter((name) => /^to|^getTime$/.test(name));
/** All of ASCII but letters and digits, which mean nothing in a header. */
const SIGNS = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code))
  .filter((sign) => !/\w/.test(sign));
/** The bytes that give a commit its structure. */
const SYNTAX = ["\0", "\n", "\n\n", " ", "<", ">", "0", "-"];

function drawInput(draw: (limit: number) => number): Input {
  const pick = <T>(items: readonly T[]) => items[draw(items.length)]!;
  const digits = (most: number) => Array.from({ length: 1 + draw(most) }, () => draw(10)).join("");
  const spoil = (text: string) => {
    const at = draw(text.length + 1);
    return text.slice(0, at) + pick(draw(3) ? SYNTAX : SIGNS) + (draw(4) ? text.slice(at) : "");
  };
  const zone = () => pick(["", ` ${pick(["+", "-"])}${digits(5)}`, ` +${digits(1)}900`]);
  const dates = [
    () => `${pick(["", "@", "-", "@-"])}${digits(24)}${zone()}`,
    () => `2021-01-01 10:00:00${zone()}`,
    () => String(Reflect.get(Date.prototype, pick(DATE_METHODS)).call(new Date(pick(MOMENTS)))),
    () => `${digits(8)} ${pick(["seconds", "years"])} ago`,
    () => spoil(PLAIN.date),
  ];

  const field = pick(["name", "email", "message", "encoding", "date", "date", "date"] as const);
  return { ...PLAIN, [field]: field === "date" ? pick(dates)() : spoil(PLAIN[field]) };
}

/** The commands that take their people and their encoding from the surroundings. */
const COMMANDS = [
  "commit --allow-empty -F -",
  "commit --allow-empty --amend --reset-author -F -",
  "commit-tree HEAD^{tree}",
  "merge --no-ff side",
  "cherry-pick side",
  "revert --no-edit HEAD",
  "rebase --committer-date-is-author-date --reset-author-date side",
  "notes add -f -F -",
  "stash create",
  "tag -f -F - tag",
];

type Door = (directory: string, input: Input) => unknown;

async function run(cwd: string, args: string[], input: string, env = {}): Promise<void> {
  const { err } = await runCommand(args.map(encodeText), {
    cwd,
    env: { ...ENV, GIT_EDITOR: ":", ...env },
    input: new TextEncoder().encode(input),
  });
  assert(!err.includes("unexpected failure"), err);
}

function commandDoor(line: string): Door {
  return (directory, { name, email, date, message, encoding }) => {
    if (line.startsWith("stash")) Deno.writeTextFileSync(`${directory}/a`, "edited");
    // No variable and no argument can hold a NUL.
    const variables = ["AUTHOR", "COMMITTER"].flatMap((role) =>
      Object.entries({ name, email, date })
        .map(([part, text]) => [`GIT_${role}_${part.toUpperCase()}`, text.replace("\0", "")])
    );
    const setting = `i18n.commitEncoding=${encoding.replace("\0", "")}`;
    return run(
      directory,
      ["-c", setting, ...line.split(" ")],
      message,
      Object.fromEntries(variables),
    );
  };
}

const person = ({ name, email }: Input) => `${name} <${email}>`;
const signature = (input: Input) => `${person(input)} ${input.date}`;

const DOORS: Readonly<Record<string, Door>> = {
  ...Object.fromEntries(COMMANDS.map((line) => [line, commandDoor(line)])),
  "commit --author --date": (directory, input) =>
    run(directory, [
      ...["commit", "--allow-empty", "-F", "-"],
      ...[`--author=${person(input)}`, `--date=${input.date}`],
    ], input.message),
  "am": (directory, input) =>
    run(
      directory,
      ["am", "--empty=keep"],
      `From: ${person(input)}\nDate: ${input.date}\nSubject: Mail\n\n${input.message}\n`,
    ),
  "fast-import": (directory, input) =>
    run(
      directory,
      ["fast-import", "--force"],
      `commit refs/heads/imported\ncommitter ${signature(input)}\nencoding ${input.encoding}\n` +
        `data <<END\n${input.message}\nEND\n`,
    ),
  async "Git.commitFiles()"(directory, input) {
    const git = await Git.open(directory, { env: ENV });
    const date = /^-?\d+$/.test(input.date) ? { date: new Date(Number(input.date)) } : {};
    const options = { branch: "files", author: person(input), allowEmpty: true, ...date };
    await git.commitFiles(input.message, {}, options);
  },
  "commit()"(directory, input) {
    using repository = Repository.open(directory);
    commit(repository, { author: signature(input), message: input.message, allowEmpty: true });
  },
  "MemoryRepository.commit()"(directory, input) {
    const memory = MemoryRepository.init();
    const id = memory.commit({ author: signature(input), message: input.message });
    using repository = Repository.open(directory);
    repository.objects.write("tree", new Uint8Array());
    repository.objects.write("commit", memory.objects.read(id)!.data);
  },
};

const SETUP = "git init -qb main; echo a >a; git add a; git commit -qm a; git switch -qc side; " +
  "echo b >b; git add b; git commit -qm b; git switch -q main; echo c >c; git add c; " +
  "git commit -qm c; git tag start; git config core.logAllRefUpdates false; rm -r .git/logs";

async function checkInputs(seed: number): Promise<void> {
  using directory = temporaryDirectory();
  const { path } = directory;
  await shell(path, SETUP);
  const stored = async () => {
    const { out } = await realGit(path, "cat-file", "--batch-all-objects", "--batch-check");
    return out.match(/ (commit|tag) /g)!.length;
  };
  const draw = randomIntegers(seed);

  for (const [name, door] of Object.entries(DOORS)) {
    const before = await stored();
    const drawn = Array.from({ length: 5 }, () => drawInput(draw));
    // With the same message, two doors could make the same commit.
    const plain = { ...PLAIN, message: name };
    for (const input of [plain, { ...PLAIN, date: "20210101100000" }, ...drawn]) {
      try {
        await door(path, input);
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
      }
      if (/^(am|rebase)/.test(name)) await run(path, [name.split(" ")[0]!, "--quit"], "");
      await run(path, ["checkout", "-qfB", "main", "start"], "");
    }

    const { code, err } = await realGit(path, "fsck", "--strict", "--no-dangling");
    assertEquals([code, err], [0, ""], `${name}, seed ${seed}: ${err}`);
    assert(await stored() > before, `${name} refused everything`);
  }
}

ifAllowed.test({
  name: `no input makes a commit that fsck refuses (seeded)${HAVE_GIT ? "" : " (needs git)"}`,
  ignore: !HAVE_GIT,
  async fn() {
    for (const seed of drawSeeds(1)) await checkInputs(seed);
  },
});

/** Author lines that old programs wrote, each with the line that its copy gets. */
const ODD_AUTHORS = [
  ["A <a@x> 1313584730 +051800", "A <a@x> 1313584730 +0000"],
  ["A <a@x> 1313584730 -800", "A <a@x> 1313584730 -0800"],
  ["A <a@x> 1313584730 +NaNNaN", "A <a@x> 1313584730 +0000"],
  ["A<a@x> 01313584730 +0100", "A <a@x> 1313584730 +0100"],
  ["A> <B <a@x>> 1313584730 +0100", "A <B a@x> 1313584730 +0100"],
  ["A <a@x> -100 +0000", "A <a@x> 0 +0000"],
  [`A <a@x> ${"9".repeat(22)} +0000`, "A <a@x> 0 +0000"],
  ["A <a@x>", "A <a@x> 0 +0000"],
  ["A Jr. <a@x> 1313584730 -0000", "A Jr. <a@x> 1313584730 -0000"],
] as const;
/** The commands that copy the commit `odd`. */
const COPIERS = [
  "cherry-pick odd",
  "cherry-pick --no-ff -e odd",
  "rebase main odd~0",
  "rebase --apply main odd~0",
  "commit --allow-empty -C odd",
];

ifAllowed.test({
  name: `the copy of a commit has its author repaired${HAVE_GIT ? "" : " (needs git)"}`,
  ignore: !HAVE_GIT,
  async fn() {
    using directory = temporaryDirectory();
    const { path } = directory;
    await shell(path, SETUP);
    const git = await Git.open(path, { env: { ...ENV, GIT_EDITOR: ":" } });
    const side = await git.run(["cat-file", "commit", "side"]);

    for (const [odd, repaired] of ODD_AUTHORS) {
      const text = side.replace(/^author .*/m, `author ${odd}`);
      const id = await git.run(["hash-object", "-tcommit", "-w", "--literally", "--stdin"], text);
      await git.run(["branch", "-f", "odd", id.trim()]);

      for (const line of COPIERS) {
        await git.run(["checkout", "-q", "start"]);
        await git.run(line.split(" "));
        const author = /^author (.*)/m.exec(await git.run(["cat-file", "commit", "HEAD"]))![1];
        // A line that is sound may still lose the punctuation at the end of its name.
        if (odd !== repaired || line === COPIERS[0]) assertEquals([line, author], [line, repaired]);
      }
    }
  },
});
