export { costRangeOf } from "./call_costs.ts";
export { CallRewriter, withMatchesOnly } from "./call_rewriter.ts";
export { FunctionInliner } from "./function_inliner.ts";
export { inlined, isMerged } from "./merging.ts";
export { inTestOrder, isJoined, needsGuard } from "./test_order.ts";
