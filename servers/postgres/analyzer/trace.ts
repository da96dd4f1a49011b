import type { Expr } from "../plan/expr.ts";
import type {
  Call,
  Expression,
  FromItem,
  Modification,
  OnConflict,
  Query,
  Target,
} from "../syntax/ast.ts";
import type { ResolvedCall } from "./functions.ts";
import type { NamedExpr, RangeEntry } from "./scope.ts";

/** The meanings that an analysis gave to the nodes of a syntax tree, for printing it. */
export class Trace {
  readonly exprs = new Map<Expression, Expr>();
  readonly targets = new Map<Target, NamedExpr[]>();
  readonly calls = new Map<Call, ResolvedCall>();
  /** For a join, the entry with all its columns. */
  readonly entries = new Map<FromItem | Modification | OnConflict, RangeEntry>();
  /** The rows `old` and `new` of RETURNING. */
  readonly rowVersions = new Map<Modification, RangeEntry[]>();
  /** The columns of USING and NATURAL. */
  readonly merged = new Map<FromItem, NamedExpr[]>();
  readonly results = new Map<Query, NamedExpr[]>();
  readonly rows = new Map<Expression[], (Expr | undefined)[]>();
}
