/**
 * The dialogue of `git clean -i`, as screens of which each reply leads to the next.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { IgnoreRules } from "../worktree/ignore.ts";
import { relativeToPrefix } from "../text/quote.ts";
import type { Cli } from "./cli.ts";
import { printColumns } from "./_columns.ts";
import { positionsOf, select } from "./_menu.ts";

function list(cli: Cli, items: readonly ByteString[], fill: "column" | "row" = "column"): void {
  printColumns(cli, items, { layout: { when: "always", fill, dense: false }, active: true }, {
    padding: 2,
    indent: "  ",
  });
}

function listNumbered(cli: Cli, items: readonly ByteString[], chosen?: ReadonlySet<number>): void {
  list(
    cli,
    items.map((item, i) => `${chosen?.has(i) ? "*" : " "}${String(i + 1).padStart(2)}: ${item}`),
    "row",
  );
}

/** The paths that are still up for removal, and the means to show them. */
interface Draft {
  readonly cli: Cli;
  readonly paths: ByteString[];
  readonly shown: (path: ByteString) => ByteString;
}

/** A question that waits for a reply, which is `undefined` at the end of the input. */
interface Question {
  readonly prompt: ByteString;
  answer(reply: ByteString | undefined): Next;
}

/** Another question, or the paths that are confirmed. */
type Next = Question | ByteString[];

/** The commands, as git-clean names and numbers them. */
const MENU: readonly { name: string; help: string; open(draft: Draft): Next }[] = [
  { name: "clean", help: "remove the listed items", open: ({ paths }) => paths },
  {
    name: "filter by pattern",
    help: "keep the items that match ignore patterns",
    open: patternScreen,
  },
  { name: "select by numbers", help: "choose the items to remove", open: numberScreen },
  { name: "ask each", help: "confirm each item", open: itemScreen },
  { name: "quit", help: "leave without removing anything", open: farewell },
  { name: "help", help: "show this list", open: helpScreen },
];

function farewell({ cli }: Draft): Next {
  cli.out("Nothing was deleted.\n");
  return [];
}

function helpScreen(draft: Draft): Next {
  draft.cli.out(joinLines(MENU.map(({ name, help }) => `${name.padEnd(20)}- ${help}`)));
  return homeScreen(draft);
}

function homeScreen(draft: Draft): Next {
  const { cli, paths, shown } = draft;
  if (paths.length === 0) return farewell(draft);

  cli.out("About to delete:\n");
  list(cli, paths.map(shown));
  return menuScreen(draft);
}

function menuScreen(draft: Draft): Question {
  const names = MENU.map(({ name }) => name);
  draft.cli.out("Commands:\n");
  listNumbered(draft.cli, names);

  return {
    prompt: "Command> ",
    answer(reply = "quit") {
      const positions = positionsOf(reply === "?" ? "help" : reply.toLowerCase(), names);
      if (positions.length === 1) return MENU[positions[0]!]!.open(draft);
      if (reply !== "") draft.cli.out(`There is no choice '${reply}'.\n`);
      return menuScreen(draft);
    },
  };
}

/** The paths that none of the ignore patterns in a reply protects. */
function unprotected({ cli, paths }: Draft, reply: ByteString): ByteString[] {
  const rules = new IgnoreRules(() => undefined, cli.config.bool("core.ignorecase", false), "");
  for (const pattern of reply.split(" ")) rules.addPattern(pattern);
  return paths.filter((path) =>
    !rules.isIgnored(relativeToPrefix(path, cli.prefix).replace(/\/$/, ""), path.endsWith("/"))
  );
}

/** A question for which the end of the input counts as an empty line. */
function lineQuestion(cli: Cli, prompt: ByteString, next: (line: ByteString) => Next): Question {
  return {
    prompt,
    answer(reply) {
      if (reply === undefined) cli.out("\n");
      return next(reply ?? "");
    },
  };
}

function patternScreen(draft: Draft): Question {
  const { cli } = draft;
  list(cli, draft.paths.map(draft.shown));

  const question = lineQuestion(cli, "Patterns of files to keep>> ", (reply): Next => {
    const paths = unprotected(draft, reply);
    if (reply === "" || paths.length === 0) return homeScreen({ ...draft, paths });
    if (paths.length < draft.paths.length) return patternScreen({ ...draft, paths });
    cli.out(`Nothing matches ${reply}\n`);
    return question;
  });
  return question;
}

const NUMBERS_HELP =
  "Give numbers, ranges (3-5), starts of names or *. A leading - unselects; an empty line ends.\n";

function numberScreen(draft: Draft, chosen = new Set<number>()): Question {
  const { cli, paths, shown } = draft;
  const names = paths.map(shown);
  listNumbered(cli, names, chosen);

  return {
    prompt: "Files to delete>> ",
    answer(reply) {
      if (reply === undefined) return farewell(draft);
      if (reply === "") {
        return homeScreen({
          ...draft,
          paths: paths.filter((_, i) => chosen.has(i)),
        });
      }
      cli.out(reply === "?" ? NUMBERS_HELP : select(reply, names, chosen));
      return numberScreen(draft, chosen);
    },
  };
}

function itemScreen(draft: Draft, at = 0, confirmed: ByteString[] = []): Next {
  const path = draft.paths[at];
  if (path === undefined) return confirmed;

  return lineQuestion(draft.cli, `Delete ${draft.shown(path)} [y/N]? `, (reply) => {
    if (/^y(es?)?$/i.test(reply)) confirmed.push(path);
    return itemScreen(draft, at + 1, confirmed);
  });
}

/** Lets the user narrow down what is removed; returns the paths that were confirmed. */
export function confirmRemoval(cli: Cli, paths: ByteString[], shown: Draft["shown"]): ByteString[] {
  let next = paths.length === 0 ? paths : homeScreen({ cli, paths, shown });
  while (!Array.isArray(next)) next = next.answer(cli.ask(next.prompt));
  return next;
}
