import type { Table } from "../../_test_sequences.ts";

export const THEME: Table = [
  [3, "update-ref --stdin <<< [create|update|verify] refs/heads/$NAME $REV\n"],
  [1, "? show-ref [|--heads|--tags -d]"],
];
