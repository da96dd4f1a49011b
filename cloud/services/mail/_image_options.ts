/** The options of a mail catcher's container, each of which may be a flag or a variable. */
import { type Container, readFlags } from "../../image_settings/container.ts";
import { type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";

/** The effects of an image's options, apart from those that are read. */
export interface OptionTable {
  /** Matches the start of its variables' names, such as `MP_`. */
  readonly prefix: RegExp;
  /** Flags and variables, as they are written, with the names of the options that they stand for. */
  readonly aliases: Readonly<Record<string, string>>;
  /** Matches the options that would send mail on. */
  readonly relaying?: RegExp;
  /** The options that change what a client sees. All others are harmless. */
  readonly fixed: readonly FixedSetting[];
}

interface Option {
  /** The flag or the variable. */
  readonly label: string;
  readonly value: string;
}

/** Matches the values that turn an option off. */
export const OFF = /^(?:false|0|no|)$/i;

/** Options go by their long flags without the dashes: `MP_SMTP_AUTH` and `--smtp-auth` are `smtp-auth`. */
export class ImageOptions {
  readonly #container: Container;
  readonly #table: OptionTable;
  readonly #unread = new Map<string, Option>();

  constructor(container: Container, table: OptionTable) {
    this.#container = container;
    this.#table = table;

    const { prefix, aliases } = table;
    const variables = container.environment(false);
    for (const label of container.variableNames(prefix)) {
      const name = aliases[label] ?? label.replace(prefix, "").toLowerCase().replaceAll("_", "-");
      if (variables[label]) this.#unread.set(name, { label, value: container.variable(label)! });
    }

    for (const [label, value = "true"] of readFlags(container.args)) {
      this.#unread.set(aliases[label] ?? label.replace(/^--?/, ""), { label, value });
    }
  }

  peek(name: string): string | undefined {
    return this.#unread.get(name)?.value;
  }

  /** Returns an option's value, and counts it as read. */
  text(name: string): string | undefined {
    const value = this.peek(name);
    this.#unread.delete(name);
    return value;
  }

  isOn(name: string): boolean {
    return !OFF.test(this.text(name) ?? "");
  }

  /** Returns a whole number, or the port at the end of an address. */
  integer(name: string): number | undefined {
    const label = this.#unread.get(name)?.label ?? name;
    const text = this.text(name);
    if (text === undefined) return undefined;

    const digits = /(?:^|:)(\d{1,15})$/.exec(text)?.[1];
    if (digits === undefined) this.#container.fail(`${label} needs a number, not "${text}"`, label);
    return Number(digits);
  }

  /** Returns this machine's path for a file that an option names. */
  file(name: string): string | undefined {
    const target = this.text(name);
    return target && this.#container.fileAt(this.#container.resolve(target));
  }

  /** Stops the start for an unread option that matters, and names the others as having no effect. */
  finish(): void {
    const { relaying, fixed } = this.#table;
    for (const [name, { label, value }] of this.#unread) {
      if (relaying?.test(name) && !OFF.test(value)) {
        this.#container.refuse(`${label}, which would send mail on,`, label);
      }
      reportUnread(this.#container, fixed, [name, value], label);
    }
  }
}
