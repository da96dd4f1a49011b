/**
 * Which names a ref may have (git-check-ref-format).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";

/**
 * Options of {@linkcode isRefName}.
 *
 * @category Repositories
 */
export interface RefNameOptions {
  /** Accept a single component such as `main`. Default false. */
  oneLevel?: boolean;
  /** Accept one `*`, as refspecs do. Default false. */
  pattern?: boolean;
}

// deno-lint-ignore no-control-regex
const FORBIDDEN = /[\x00-\x20\x7f~^:?[\\]|\.\.|@\{/;

/**
 * Whether a name is well formed.
 *
 * @example
 * ```ts
 * import { isRefName } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(isRefName("refs/heads/main"), true);
 * assertEquals(isRefName("refs/heads/a..b"), false);
 * ```
 *
 * @category Repositories
 */
export function isRefName(name: ByteString, options: RefNameOptions = {}): boolean {
  if (name === "" || name === "@" || name.endsWith(".") || name.length > 65536) return false;
  if (FORBIDDEN.test(name)) return false;
  const stars = name.split("*").length - 1;
  if (stars > (options.pattern ? 1 : 0)) return false;
  const parts = name.split("/");
  if (parts.length < 2 && !options.oneLevel) return false;
  for (const part of parts) {
    if (part === "" || part.startsWith(".") || part.endsWith(".lock")) return false;
  }
  return true;
}

/** Whether a branch or a tag may be given a name. It must not look like an option or `HEAD`. */
export function isShortName(name: ByteString): boolean {
  return isRefName(`refs/${name}`) && !/^(-|HEAD$)/.test(name);
}

const KNOWN_PLACE = /^refs\/|^[A-Z_-]+$/;
const DETOUR = /\/\.{0,2}(?:\/|$)/;

/** Whether a ref may be read or deleted: its name may be malformed, but leads to no other file. */
export function isAddressable(name: ByteString): boolean {
  return (KNOWN_PLACE.test(name) && !DETOUR.test(name)) || isRefName(name, { oneLevel: true });
}

/** Whether a ref belongs to one worktree rather than to the repository. */
export function isPrivateRef(name: ByteString): boolean {
  return !name.startsWith("refs/") || name.startsWith("refs/worktree/") ||
    name.startsWith("refs/bisect/") ||
    name.startsWith("refs/rewritten/");
}

/** Where a short name is looked for, in order. */
export const REF_RULES: readonly string[] = [
  "%",
  "refs/%",
  "refs/tags/%",
  "refs/heads/%",
  "refs/remotes/%",
  "refs/remotes/%/HEAD",
];

/** The full name under a rule. */
export function expandRule(rule: string, short: ByteString): ByteString {
  const at = rule.indexOf("%");
  return rule.slice(0, at) + short + rule.slice(at + 1);
}
