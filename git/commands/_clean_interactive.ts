/**
 * The dialogue of `git clean -i`.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { IgnoreRules } from "../ignore.ts";
import { relativeToPrefix } from "../quote.ts";
import type { Cli } from "./cli.ts";
import { printColumns } from "./_columns.ts";
import { positionsOf, select } from "./_menu.ts";

const MENU = {
  "clean": "remove the listed items",
  "filter by pattern": "keep the items that match ignore patterns",
  "select by numbers": "choose the items to remove",
  "ask each": "confirm each item",
  "quit": "leave without removing anything",
  "help": "show this list",
};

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

/** Asks, and ends the line at the end of the input. */
function askLine(cli: Cli, question: ByteString): ByteString {
  const response = cli.ask(question);
  if (response === undefined) cli.out("\n");
  return response ?? "";
}

function chooseCommand(cli: Cli): keyof typeof MENU {
  const names = Object.keys(MENU) as (keyof typeof MENU)[];
  for (;;) {
    cli.out("*** Commands ***\n");
    listNumbered(cli, names);
    const response = cli.ask("Command> ") ?? "quit";
    if (response === "?") return "help";
    const positions = positionsOf(response.toLowerCase(), names);
    if (positions.length === 1) return names[positions[0]!]!;
    if (response !== "") cli.out(`Huh (${response})?\n`);
  }
}

type Shown = (path: ByteString) => ByteString;

function filterByPattern(cli: Cli, paths: ByteString[], shown: Shown): ByteString[] {
  for (let changed = true; paths.length > 0;) {
    if (changed) list(cli, paths.map(shown));
    const response = askLine(cli, "Patterns of files to keep>> ");
    if (response === "") break;
    const rules = new IgnoreRules(() => undefined, cli.config.bool("core.ignorecase", false), "");
    for (const pattern of response.split(/ +/)) rules.addPattern(pattern);
    const left = paths.filter((path) =>
      !rules.isIgnored(relativeToPrefix(path, cli.prefix).replace(/\/$/, ""), path.endsWith("/"))
    );
    changed = left.length < paths.length;
    if (!changed) cli.out(`Nothing matches ${response}\n`);
    paths = left;
  }
  return paths;
}

function selectByNumbers(cli: Cli, paths: ByteString[], shown: Shown): ByteString[] {
  const names = paths.map(shown), chosen = new Set<number>();
  for (;;) {
    listNumbered(cli, names, chosen);
    const response = cli.ask("Files to delete>> ");
    if (response === undefined) return [];
    if (response === "") return paths.filter((_, i) => chosen.has(i));
    cli.out(
      response === "?"
        ? "Give numbers, ranges (3-5), starts of names or *. A leading - unselects; an empty line ends.\n"
        : select(response, names, chosen),
    );
  }
}

/** Lets the user narrow down what is removed; returns the paths that were confirmed. */
export function confirmRemoval(cli: Cli, paths: ByteString[], shown: Shown): ByteString[] {
  while (paths.length > 0) {
    cli.out(`About to delete the item${paths.length === 1 ? "" : "s"} below:\n`);
    list(cli, paths.map(shown));
    switch (chooseCommand(cli)) {
      case "clean":
        return paths;
      case "ask each":
        return paths.filter((path) =>
          /^y(es?)?$/i.test(askLine(cli, `Delete ${shown(path)} [y/N]? `))
        );
      case "quit":
        cli.out("Bye.\n");
        return [];
      case "filter by pattern":
        paths = filterByPattern(cli, paths, shown);
        break;
      case "select by numbers":
        paths = selectByNumbers(cli, paths, shown);
        break;
      case "help":
        cli.out(
          joinLines(Object.entries(MENU).map(([name, text]) => `${name.padEnd(20)}- ${text}`)),
        );
    }
    if (paths.length === 0) cli.out("Nothing is left to delete.\n");
  }
  return [];
}
