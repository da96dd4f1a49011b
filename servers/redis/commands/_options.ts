/** The reader of keyword options, such as `COUNT 10`. A command describes its options in a table. */
import { type CommandError, SYNTAX_ERROR } from "../data/values.ts";
import type { Caller } from "./caller.ts";

/** A keyword, and its meaning for the request that is being read. */
export interface Option<Request> {
  /** The number of arguments after the keyword. A function is given the first two of those that are left. */
  readonly operands: number | ((request: Request, ahead: string[]) => number);
  /** The condition under which the keyword is known. Default: always. */
  readonly when?: (request: Request, client: Caller) => boolean;
  /** Stores the option in the request. @throws the reply. */
  readonly apply: (request: Request, operands: string[], client: Caller) => void;
}

/** Returns an option without an operand, which gives a field a fixed value. */
export function flag<Request, Field extends keyof Request>(
  field: Field,
  value: Request[Field],
): Option<Request> {
  return { operands: 0, apply: (request) => request[field] = value };
}

/** Returns an option whose operand becomes a field. If it is repeated, the last value counts. */
export function valued<Request, Field extends keyof Request>(
  field: Field,
  parse: (text: string, client: Caller) => Request[Field],
): Option<Request> {
  return { operands: 1, apply: (request, [text], client) => request[field] = parse(text!, client) };
}

/** Returns an option that is known only under a condition. */
export function onlyIf<Request>(
  when: (request: Request, client: Caller) => boolean,
  option: Option<Request>,
): Option<Request> {
  return { ...option, when };
}

/** Returns the reply for a word that is not an option, or that lacks operands. */
type Refusal<Request> = (word: string, args: string[], request: Request) => CommandError;

/** The options of a command. They are read from left to right, so the first mistake is reported. */
export class OptionTable<Request> {
  readonly #options: ReadonlyMap<string, Option<Request>>;
  readonly #refusal: Refusal<Request>;

  /** @param options The options by their keywords in lower case. */
  constructor(
    options: Record<string, Option<Request>>,
    refusal: Refusal<Request> = () => SYNTAX_ERROR,
  ) {
    this.#options = new Map(Object.entries(options));
    this.#refusal = refusal;
  }

  /** Reads all arguments from a position on into a request, and returns it. @throws the reply. */
  read(client: Caller, args: string[], from: number, request: Request): Request {
    const end = this.readLeading(client, args, from, request);
    if (end < args.length) throw this.#refusal(args[end]!, args, request);
    return request;
  }

  /** Reads up to the first argument that does not begin a whole option, and returns its position. */
  readLeading(client: Caller, args: string[], from: number, request: Request): number {
    let at = from;
    while (at < args.length) {
      const option = this.#options.get(args[at]!.toLowerCase());
      if (option === undefined || option.when?.(request, client) === false) break;

      const { operands } = option;
      const first = at + 1;
      const count = typeof operands === "number"
        ? operands
        : operands(request, args.slice(first, first + 2));
      if (first + count > args.length) break;

      at = first + count;
      option.apply(request, args.slice(first, at), client);
    }
    return at;
  }
}
