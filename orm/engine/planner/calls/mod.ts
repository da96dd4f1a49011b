export { CallRewriter } from "./call_rewriter.ts";
export { costOf, inTestOrder } from "./test_order.ts";
