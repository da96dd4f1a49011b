import type { Analyzer } from "./context.ts";
import { analyzeExpr } from "./expressions.ts";
import { analyzePlannable } from "./modifications.ts";
import { analyzeQuery } from "./queries.ts";

export const ANALYZER: Analyzer = { analyzeExpr, analyzeQuery, analyzePlannable };
