/** Enum support functions (PostgreSQL 15, section 9.10). */
import { SqlError } from "../sql_error.ts";
import { raise } from "../types/errors.ts";
import { SqlArray } from "../types/type.ts";
import { type Library, STABLE_NULLABLE } from "./library.ts";

export function defineEnumFunctions(library: Library): void {
  for (const [name, index] of Object.entries({ enum_first: 0, enum_last: -1 })) {
    library.generic(
      `${name}(anyenum) -> anyenum`,
      ({ result, context }) => () => {
        const label = result.labels!.at(index) ??
          raise(new SqlError("55000", `enum ${result.sqlName} contains no values`));
        context.checkDomain?.(result, label);
        return label;
      },
      STABLE_NULLABLE,
    );
  }
  library.generic(
    "enum_range(anyenum [, anyenum]) -> anyarray",
    ({ args, context }) => (first, last) => {
      const labels = args[0]!.labels!;
      const start = args.length === 1 || first === null ? 0 : labels.indexOf(first);
      const range = labels.slice(start, labels.indexOf(last) + 1 || undefined);
      for (const label of range) context.checkDomain?.(args[0]!, label);
      return new SqlArray(range);
    },
    STABLE_NULLABLE,
  );
}
