/**
 * Replaces `deno.ts` and `deno_files.ts`, which import `node:` modules, when the npm package is
 * bundled for a browser. The `browser` field of `package.json` names it.
 */

/** Code that runs in a browser checks for this. */
export const Deno = undefined;
