/**
 * Adding trailers to a message by the settings `trailer.*`.
 *
 * @module
 */
import { type ByteString, joinLines, toByteString, trimSpace } from "../_bytes.ts";
import { runProgram, shellCommand } from "../_program.ts";
import type { Config } from "../config.ts";
import { OTHER_REPOSITORY } from "../repository.ts";
import { parseTrailer, splitTrailers, type Trailer } from "../trailers.ts";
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

function insert(config: Config, list: Trailer[], given: Trailer, policy: Policy): void {
  const section = sectionOf(config, given.token);
  const choice = (key: keyof Policy) =>
    (policy[key] ?? (section && config.get(`${section}.${key}`)) ?? config.get(`trailer.${key}`) ??
      CHOICES[key][0]!).toLowerCase();
  const trailer = withConfiguredKey(config, given);
  const where = choice("where");
  const behind = where === "end" || where === "after";
  const existing = list[behind ? "findLast" : "find"]((one) => tokensAgree(one, trailer));
  const action = choice(existing ? "ifexists" : "ifmissing");
  if (action === "donothing") return;
  const command = commandOf(config, section, trailer.value || (existing?.value ?? ""));
  if (command !== undefined) {
    const { code, stdout } = runProgram(command, { stdout: "capture", env: OTHER_REPOSITORY });
    trailer.value = code === 0 ? trimSpace(toByteString(stdout)) : "";
  }
  const beside = existing && (where === "after" || where === "before")
    ? list.indexOf(existing)
    : behind
    ? list.length - 1
    : 0;
  const equal = (one: Trailer) =>
    tokensAgree(one, trailer) && one.value.toLowerCase() === trailer.value.toLowerCase();
  if (action === "addifdifferent" && list.some(equal)) return;
  if (action === "addifdifferentneighbor" && equal(list[beside]!)) return;
  list.splice(behind ? beside + 1 : beside, 0, trailer);
  if (action === "replace") list.splice(list.indexOf(existing!), 1);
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
  const { before, trailers, after } = splitTrailers(message, {
    separators,
    comment: commentCharacter(context),
    divider: !options.noDivider,
    isKnown: (token) => sectionOf(config, token) !== undefined,
  });
  const list = trailers.map((trailer) => withConfiguredKey(config, trailer));
  const automatic = config.subsections("trailer").filter((name) =>
    config.has(`trailer.${name}.command`)
  ).map((text) => ({ text }));
  for (const { text, ...policy } of options.onlyInput ? [] : [...automatic, ...additions]) {
    const trailer = parseTrailer(text, `=${separators}`) ??
      { token: trimSpace(text), value: "", text };
    if (trailer.token === "") context.error(`The trailer '${trimSpace(text)}' has no key`);
    else insert(config, list, trailer, policy);
  }
  const block = joinLines(list.flatMap(({ token, value }) => {
    if (token === "") return options.onlyTrailers ? [] : value;
    if (value === "" && options.trimEmpty) return [];
    const separator = separators.includes(trimSpace(token).at(-1)!) ? "" : `${separators[0]} `;
    return token + separator + (options.unfold ? value.replace(/\n[ \t]*/g, " ") : value);
  }));
  return options.onlyTrailers
    ? block
    : `${before}${/(^|\n)[ \t]*\n$/.test(before) ? "" : "\n"}${block}${after}`;
}
