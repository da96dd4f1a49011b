import type { ConfChangeType } from "../types.ts";

/** The types of membership changes, in the order of their numbers in the log. */
export const CONF_CHANGE_TYPES: readonly ConfChangeType[] = [
  "ConfChangeAddNode",
  "ConfChangeRemoveNode",
  "ConfChangeUpdateNode",
  "ConfChangeAddLearnerNode",
];
