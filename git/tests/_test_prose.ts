/**
 * Takes the wording out of what a command prints, so that Git's output and ours can be compared.
 *
 * Data stays as it is, and so do the phrases of `_test_matched.ts`. All other text leaves only a
 * mark at the end: `fatal: ...`, `error: ...`, `warning: ...`, `hint: ...` and `usage: ...` for the
 * kinds that occur, or else `...`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { MATCHED } from "./_test_matched.ts";

const PHRASES = Object.values(MATCHED).flat();
const MARK = "...";
const KINDS = ["fatal", "error", "warning", "hint", "usage"];
const KIND = /^(?:remote: )?(?<kind>fatal|error|warning|hint|usage(?=: git))\b/;

/** The commands that write for people on standard output too. */
const TALKATIVE = new Set(
  `add am bisect branch bundle checkout cherry-pick clean commit difftool filter-branch help init
  merge merge-index merge-one-file merge-recursive merge-tree mergetool mv pull push rebase remote
  replace request-pull reset restore revert rm stash status submodule subtree switch worktree`
    .split(/\s+/),
);
const TAKES_VALUE = /^(-c|-C|--git-dir|--work-tree|--namespace)$/;
const FOR_PROGRAMS = /^(--porcelain|--format|--pretty|--short$|-z$|list$|show$|log$|foreach$)/;

/** Lines that are data, even in the middle of a message. */
const DATA = [
  /^ [ +*!=t-] (\[|\w+\.\.|branch |tag |remote-tracking )/, // A ref of a fetch or a push.
  /^\t(\S+$|[a-z ]+: )/, // A path in a list.
  /^(new|deleted) file mode |^(copy|rename) (from|to) |^Binary files |^GIT binary /,
  /^(added|removed|changed) in \w+$/,
  /^(Merge|Author|Date|Subject): /,
];
const PROSE = [
  /^ {0,2}([A-Z][a-z'-]*|HEAD),? +\S/,
  /^(\*{3} )?[A-Z][a-z]+(:| \*{3})$/, // A heading.
  /^([A-Z][a-z]{4,}|Bye)\.$/,
  /^(and|bad|corrupt|dropping|unknown|-c| {1,3}(-|or|to)) /,
  /^\S+ (is|was) /,
  /^ *\([A-Za-z]+ /,
  /^(- )?([a-z][a-z'-]*,? ){2}[a-z]/,
  /^ *(notice|note|warn|warning|info|error|status|repair|git|git checkout-index|merge|merge-tree|fast-import): /i,
  /^\s+git \w/,
  /^\S.{0,20} - \(?[a-z]/, // The help for a key.
  /^ {2}\{\w+\}: /, // The description of a side in `mergetool`.
];
// deno-lint-ignore no-control-regex
const COLOR = /\x1b\[[\d;]*m/g;
const COMMENTS = /(?:^[#;](?:[ \t].*)?\n)+/gm;
/** The comments of `packed-refs`, a bundle and the log of `bisect`, which are formats. */
const STORED_COMMENT = /^# (pack-refs |v\d git |[\w ]+: \[|status: )/m;
const BISECT_STATUS = /^# (status:|only skipped|every other suspect) .*/gm;

function matches(patterns: readonly RegExp[], line: ByteString): boolean {
  return patterns.some((pattern) => pattern.test(line));
}

/** Returns the phrases in a line that programs match. */
function phrasesIn(line: ByteString): ByteString[] {
  return PHRASES.flatMap((phrase) => phrase.exec(line)?.[0].trimEnd() ?? []);
}

/** With `isError`, what follows a message belongs to it, unless it is known to be data. */
function reduce(text: ByteString, isError: boolean): ByteString {
  const kept: ByteString[] = [];
  const kinds = new Set<string>();
  let hasProse = false;
  let hasPhrase = false;
  for (const line of text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
    const plain = line.replace(COLOR, "").trimEnd();
    const kind = KIND.exec(plain)?.groups?.["kind"];
    if (kind !== undefined) kinds.add(kind);
    if (kind === "usage") break;

    const isData = matches(DATA, plain);
    const phrases = isData ? [] : phrasesIn(plain);
    const isProse = kind !== undefined || matches(PROSE, plain.replace(/^remote: /, "")) ||
      (isError && (hasProse || kinds.size > 0));
    if (phrases.length > 0) {
      kept.push(...phrases.map((phrase) => `${phrase}\n`));
      hasPhrase = true;
    } else if (isProse && !isData) hasProse = true;
    else kept.push(line);
  }
  if (!hasProse && !hasPhrase && kinds.size === 0) return text;

  const marks = KINDS.filter((kind) => kinds.has(kind)).map((kind) => `${kind}: ${MARK}\n`);
  if (marks.length === 0 && hasProse) marks.push(`${MARK}\n`);
  const lines = kept.filter((line) => line !== "\n").map((line) => line.replace(/\n?$/, "\n"));
  return [...lines, ...marks].join("");
}

/** Masks the explanations in the comments of a message's template or a rebase's list. */
export function maskComments(text: ByteString): ByteString {
  return text.replace(COMMENTS, (block) => {
    if (STORED_COMMENT.test(block)) return block.replace(BISECT_STATUS, `# ${MARK}`);
    const lines = block.replace(/^. ?/gm, "").split("\n");
    if (!lines.some((line) => matches(PROSE, line))) return block;

    const kept = lines.flatMap((line) =>
      matches(DATA, line) || line.includes(" >8 ") ? line : phrasesIn(line)
    );
    return [...kept, MARK].map((line) => `${block[0]} ${line}\n`).join("");
  });
}

/** Keeps only the keys of a question, and ends its line, since the answer is not echoed. */
function maskQuestions(text: ByteString): ByteString {
  return text
    .replace(/(\(\d+\/\d+\)) [^[\n]*(\[[^\]\n]*\]\?) /g, "$1 $2\n")
    .replace(/(?<= (new|stale)) \(.*\)$/gm, "")
    .replace(/(?<=^|> )[A-Z][a-z ]+(>>?) /gm, "$1\n")
    .replace(/^[A-Za-z][^\n?]*(\? (.*?all\)?: )?|\): )(?=@@|---|[A-Z]|$)/gm, "A question\n");
}

/** Masks the wording in the standard error of a command. */
export function maskErrors(text: ByteString): ByteString {
  // Of a line of progress, a terminal shows only the end.
  // deno-lint-ignore no-control-regex
  return reduce(maskComments(text.replace(/^[^\n]*\r(\x1b\[K)?/gm, "")), true);
}

/** Masks the wording in the standard output of `git` with these arguments. */
export function maskOutput(args: readonly ByteString[], text: ByteString): ByteString {
  if (args.join(" ") === "help -a") return text;
  if (text.startsWith("usage: git")) return reduce(text, false);

  const at = args.findIndex((word, i) => word[0] !== "-" && !TAKES_VALUE.test(args[i - 1] ?? ""));
  const isForPeople = TALKATIVE.has(args[at] ?? "") && !text.includes("\0") &&
    (args[at] === "remote" || !args.slice(at + 1).some((word) => FOR_PROGRAMS.test(word)));
  return isForPeople ? reduce(maskQuestions(maskComments(text)), false) : text;
}
