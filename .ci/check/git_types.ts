/** Programs that the types of `git` must accept. Nothing here runs. */
import type { Git } from "../../git/mod.ts";

declare const git: Git;

// `Git.abort()` has the type of a callback.
new EventTarget().addEventListener("click", git.abort.bind(git));
await Promise.resolve("value").then(git.abort.bind(git));
export const takesNothing: Parameters<Git["abort"]>["length"] extends 0 ? true : false = true;
export const fake: Pick<Git, "abort"> = { abort: () => Promise.resolve() };
