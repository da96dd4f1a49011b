/**
 * The state of `git am` in `rebase-apply/`, in the files that Git and shell prompts read too.
 *
 * | Files                                           | Content                                   |
 * | ----------------------------------------------- | ----------------------------------------- |
 * | `0001`, `0002`, …                               | The mails                                 |
 * | `next`, `last`                                  | The numbers of the current and last mails |
 * | `author-script`, `final-commit`, `msg`, `patch` | The parts of the current mail             |
 * | `abort-safety`                                  | `HEAD` when the current mail was reached  |
 * | `dirtyindex`                                    | Present if the user's changes are staged  |
 * | `staged` (ours alone)                           | An `undoRecord()`, if the commit failed   |
 * | The others                                      | One option each, with `t` or `f` for a flag |
 *
 * @module
 */
import { type ByteString, trimSpace } from "../../_bytes.ts";
import {
  exists,
  makeDirectories,
  readTextIfAny,
  removeFile,
  removeTree,
  writeFile,
} from "../../_files.ts";
import type { Cli } from "../cli.ts";

function mailName(number: number): string {
  return String(number).padStart(4, "0");
}

/** The mails that wait to become commits. */
export class MailQueue {
  readonly #cli: Cli;
  readonly #directory: ByteString;

  constructor(cli: Cli) {
    this.#cli = cli;
    this.#directory = cli.gitPath("rebase-apply");
  }

  /** `last` is written last, so a folder without it is what a crash has left. */
  get condition(): "absent" | "broken" | "open" {
    if (this.read("last") !== "") return "open";
    return exists(this.#directory) ? "broken" : "absent";
  }

  /** The name of the current mail's file. */
  get current(): string {
    return mailName(Number(this.value("next")));
  }

  path(name: string): ByteString {
    return `${this.#directory}/${name}`;
  }

  read(name: string): ByteString {
    return readTextIfAny(this.path(name)) ?? "";
  }

  value(name: string): ByteString {
    return trimSpace(this.read(name));
  }

  isOn(name: string): boolean {
    return this.value(name) === "t";
  }

  /** Writes files in the order given, and removes those without a text. */
  write(files: Readonly<Record<string, ByteString | undefined>>): void {
    for (const [name, text] of Object.entries(files)) {
      if (text === undefined) removeFile(this.path(name));
      else writeFile(this.path(name), text);
    }
  }

  create(
    mails: readonly ByteString[],
    options: Readonly<Record<string, ByteString | boolean>>,
  ): void {
    const lineOf = (value: ByteString | boolean) =>
      `${typeof value === "string" ? value : value ? "t" : "f"}\n`;

    makeDirectories(this.#directory);
    this.write({
      ...Object.fromEntries(Object.entries(options).map(([name, value]) => [name, lineOf(value)])),
      ...Object.fromEntries(mails.map((mail, i) => [mailName(i + 1), mail])),
      ...this.#checkpoint(1),
      last: `${mails.length}\n`,
    });
  }

  /** Yields 0, 1, … for the mails that are left. A mail leaves the queue when the next is asked for. */
  *turns(): Generator<number> {
    const first = Number(this.value("next"));
    const count = Number(this.value("last")) - first + 1;
    for (let turn = 0; turn < count; turn++) {
      yield turn;
      this.write(this.#checkpoint(first + turn + 1));
    }
  }

  /** The files of a queue that has just reached a mail. */
  #checkpoint(number: number): Record<string, ByteString | undefined> {
    return {
      "abort-safety": `${this.#cli.repo.head() ?? ""}\n`,
      "author-script": undefined,
      "dirtyindex": undefined,
      "final-commit": undefined,
      "next": `${number}\n`,
      "staged": undefined,
    };
  }

  remove(): void {
    removeTree(this.#directory);
  }
}
