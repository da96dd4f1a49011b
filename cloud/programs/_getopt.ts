/** Reads arguments as GNU's `getopt_long()` does. */
import { Failure, Unsupported } from "./errors.ts";

/** An option's name and its letter. A name that ends in `=` takes a value. */
export type OptionTable = Readonly<Record<string, string>>;

export type OptionName<Key> = Key extends `${infer Name}=` ? Name : Key;

export class Options<Name> {
  /** The options in their order. One without a value has `""`. */
  readonly given: [name: Name, value: string][] = [];
  readonly operands: string[] = [];

  has(name: Name): boolean {
    return this.get(name) !== undefined;
  }

  get(name: Name): string | undefined {
    return this.all(name).at(-1);
  }

  all(name: Name): string[] {
    return this.given.filter(([other]) => other === name).map(([, value]) => value);
  }
}

/**
 * @param stopsAtOperand Whether the first operand ends the options, as for a program that runs another.
 * @throws {Unsupported} For an option that the table lacks.
 */
export function getopt<const Table extends OptionTable>(
  { name: program, args }: { readonly name: string; readonly args: readonly string[] },
  table: Table,
  stopsAtOperand = false,
): Options<OptionName<keyof Table>> {
  const options = new Options<OptionName<keyof Table>>();
  const keys = Object.keys(table);
  const rest = [...args];
  const add = (key: string | undefined, written: string, attached: string | undefined) => {
    if (key === undefined) throw new Unsupported(`${program} ${written}`);
    const value = key.endsWith("=") ? attached ?? rest.shift() : "";
    if (value === undefined) throw new Failure(`option requires an argument -- '${written}'`);
    options.given.push([key.replace(/=$/, "") as OptionName<keyof Table>, value]);
  };

  for (let arg; (arg = rest.shift()) !== undefined && arg !== "--";) {
    if (arg.startsWith("--")) {
      const { name = "", value } = /^--(?<name>[^=]*)(?:=(?<value>.*))?$/s.exec(arg)!.groups!;
      const longer = keys.filter((key) => key.startsWith(name));
      const exact = longer.find((key) => key === name || key === `${name}=`);
      add(exact ?? (longer.length === 1 ? longer[0] : undefined), `--${name}`, value);
    } else if (arg.startsWith("-") && arg !== "-") {
      for (let at = 1; at < arg.length; at++) {
        const key = keys.find((key) => table[key] === arg[at]);
        add(key, `-${arg[at]}`, arg.slice(at + 1) || undefined);
        if (key!.endsWith("=")) break;
      }
    } else {
      options.operands.push(arg);
      if (stopsAtOperand) break;
    }
  }
  options.operands.push(...rest);
  return options;
}
