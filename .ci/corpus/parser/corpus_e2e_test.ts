import "../../../_internal/testing/whole_file_if_allowed.ts";
import { registerCorpus } from "../corpus.ts";

await registerCorpus("parser");
