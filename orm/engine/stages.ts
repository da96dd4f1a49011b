import { analyzeExpr } from "./analyzer/expressions.ts";
import { analyzePlannable } from "./analyzer/modifications.ts";
import { analyzeQuery } from "./analyzer/queries.ts";
import { describeUtility, runUtility } from "./commands/utility.ts";
import { domainCheck } from "./executor/domains.ts";
import { compileNode } from "./executor/operators.ts";
import { routineFunction } from "./executor/routines.ts";
import { runInTurn } from "./executor/rule_steps.ts";
import { sealExpr } from "./executor/sealed.ts";
import { tableWriter } from "./executor/table_writer.ts";
import { compileProgram } from "./plpgsql/program.ts";
import { shareObjects } from "./session/sharing.ts";
import { systemFunctions, systemObjects } from "./system/builtin_objects.ts";

/**
 * The entry points at which SQL is recursive: an expression contains queries, a cast checks a domain, a
 * function runs statements. Lower layers reach them through the session, so imports point one way.
 */
export const STAGES = {
  analyzeExpr,
  analyzeQuery,
  analyzePlannable,
  compileNode,
  domainCheck,
  routineFunction,
  tableWriter,
  compileProgram,
  describeUtility,
  runUtility,
  shareObjects,
  runInTurn,
  sealExpr,
  systemFunctions,
  systemObjects,
};

export type Stages = typeof STAGES;
