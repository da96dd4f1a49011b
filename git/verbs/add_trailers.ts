/**
 * Adding trailers to a message by the settings `trailer.*`.
 *
 * @module
 */
import { type ByteString, joinLines, toByteString, trimSpace } from "../_bytes.ts";
import { runProgram, shellCommand } from "../system/program.ts";
import type { Config } from "../config.ts";
import { OTHER_REPOSITORY } from "../repository.ts";
import { parseTrailer, splitTrailers, type Trailer } from "../text/trailers.ts";
import { commentCharacter } from "./message.ts";
import type { Context } from "./context.ts";

/** The values of `where`, `ifExists` and `ifMissing`. */
export const CHOICES = {
  where: ["end", "start", "after", "before"],
  ifexists: ["addifdifferentneighbor", "addifdifferent", "add", "replace", "donothing"],
  ifmissing: ["add", "donothing"],
};
export type Policy = { [Key in keyof typeof CHOICES]?: string | undefined };

/** A trailer of the command line. */
export interface NewTrailer extends Policy {
  text: ByteString;
}

function bare(token: ByteString): ByteString {
  return token.replace(/[^A-Za-z0-9]+$/, "").toLowerCase();
}

/** A token may be abbreviated. */
function tokensAgree(a: Trailer, b: Trailer): boolean {
  const [x, y] = [bare(a.token), bare(b.token)];
  return x !== "" && (x.startsWith(y) || y.startsWith(x));
}

/** The `trailer.<name>` section that a token belongs to. */
function sectionOf(config: Config, token: ByteString): ByteString | undefined {
  if (token === "") return undefined;
  const name = config.subsections("trailer").find((name) =>
    [name, config.get(`trailer.${name}.key`)].some((known) =>
      known?.toLowerCase().startsWith(bare(token))
    )
  );
  return name && `trailer.${name}`;
}

function withConfiguredKey(config: Config, trailer: Trailer): Trailer {
  const section = sectionOf(config, trailer.token);
  return { ...trailer, token: (section && config.get(`${section}.key`)) ?? trailer.token };
}

function commandOf(
  config: Config,
  section: ByteString | undefined,
  value: ByteString,
): ByteString[] | undefined {
  if (section === undefined) return undefined;
  const line = config.get(`${section}.cmd`);
  if (line !== undefined) return shellCommand(line, value);
  const old = config.get(`${section}.command`);
  return old === undefined ? undefined : shellCommand(old.replace("$ARG", () => value));
}

/** A change to a list of trailers. It does not depend on the message. */
type Edit = (list: readonly Trailer[]) => readonly Trailer[];

function outputOf(command: ByteString[]): ByteString {
  const { code, stdout } = runProgram(command, { stdout: "capture", env: OTHER_REPOSITORY });
  return code === 0 ? trimSpace(toByteString(stdout)) : "";
}

/** Compiles a new trailer and its settings into an edit. */
function additionOf(config: Config, given: Trailer, policy: Policy): Edit {
  const section = sectionOf(config, given.token);
  const choice = (key: keyof Policy) =>
    (policy[key] ?? (section && config.get(`${section}.${key}`)) ?? config.get(`trailer.${key}`) ??
      CHOICES[key][0]!).toLowerCase();
  const trailer = withConfiguredKey(config, given);
  const where = choice("where");

  const prepend: Edit = (list) => {
    const namesakes = list.filter((other) => tokensAgree(other, trailer));
    const [nearest] = namesakes;
    const action = choice(nearest ? "ifexists" : "ifmissing");
    if (action === "donothing") return list;

    const command = commandOf(config, section, trailer.value || (nearest?.value ?? ""));
    const value = command ? outputOf(command) : trailer.value;
    const at = nearest && ["after", "before"].includes(where) ? list.indexOf(nearest) : 0;
    const added = { ...trailer, value };

    // The trailer always goes in. The action names the trailer that is then one too many.
    const twins = namesakes.filter((other) => other.value.toLowerCase() === value.toLowerCase());
    const surplus = {
      addifdifferent: twins.length > 0 && added,
      addifdifferentneighbor: twins.includes(list[at]!) && added,
      replace: nearest,
    }[action];
    return list.toSpliced(at, 0, added).filter((other) => other !== surplus);
  };

  // `end` and `after` are the mirror images of `start` and `before`.
  return ["after", "end"].includes(where)
    ? (list) => prepend(list.toReversed()).toReversed()
    : prepend;
}

/** The edits for the trailers of `trailer.<name>.command`, and for the given ones. */
function additionsOf(
  context: Context,
  given: readonly NewTrailer[],
  separators: ByteString,
): Edit[] {
  const { config } = context;
  const automatic = config.subsections("trailer")
    .filter((name) => config.has(`trailer.${name}.command`)).map((text) => ({ text }));

  const requests = [...automatic, ...given].map(({ text, ...policy }) => ({
    policy,
    trailer: parseTrailer(text, `=${separators}`) ?? { token: trimSpace(text), value: "", text },
  }));

  const keyed = requests.filter(({ trailer }) => trailer.token !== "");
  const keyless = requests.filter((request) => !keyed.includes(request)).map(({ trailer }) =>
    `'${trimSpace(trailer.text)}'`
  );
  if (keyless.length > 0) {
    context.error(`Leaving out trailers without a key: ${keyless.join(", ")}`);
  }
  return keyed.flatMap(({ trailer, policy }) => additionOf(config, trailer, policy));
}

/** The options that are edits. A line of the block that is not a trailer has an empty token. */
const CLEANUPS: readonly (readonly ["onlyTrailers" | "trimEmpty" | "unfold", Edit])[] = [
  ["onlyTrailers", (list) => list.filter(({ token }) => token !== "")],
  ["trimEmpty", (list) => list.filter(({ token, value }) => token === "" || value !== "")],
  ["unfold", (list) => list.map(unfolded)],
];

function unfolded(line: Trailer): Trailer {
  return line.token === "" ? line : { ...line, value: line.value.replace(/\n[ \t]*/g, " ") };
}

function lineOf({ token, value }: Trailer, separators: ByteString): ByteString {
  const needsSeparator = token !== "" && !separators.includes(trimSpace(token).at(-1)!);
  return needsSeparator ? `${token}${separators[0]} ${value}` : token + value;
}

/** A message with more trailers; the options are those of `interpret-trailers`. */
export function interpretTrailers(
  context: Context,
  message: ByteString,
  additions: readonly NewTrailer[],
  options: {
    onlyTrailers?: boolean;
    onlyInput?: boolean;
    unfold?: boolean;
    noDivider?: boolean;
    trimEmpty?: boolean;
  } = {},
): ByteString {
  const { config } = context;
  const separators = config.get("trailer.separators") ?? ":";
  const edits: Edit[] = [
    (list) => list.map((trailer) => withConfiguredKey(config, trailer)),
    ...options.onlyInput ? [] : additionsOf(context, additions, separators),
    ...CLEANUPS.flatMap(([option, edit]) => options[option] ? edit : []),
  ];

  const { before, trailers, after } = splitTrailers(message, {
    separators,
    comment: commentCharacter(context),
    divider: !options.noDivider,
    isKnown: (token) => sectionOf(config, token) !== undefined,
  });
  const edited = edits.reduce<readonly Trailer[]>((list, edit) => edit(list), trailers);
  const block = joinLines(edited.map((trailer) => lineOf(trailer, separators)));

  const gap = /(^|\n)[ \t]*\n$/.test(before) ? "" : "\n";
  return options.onlyTrailers ? block : before + gap + block + after;
}
