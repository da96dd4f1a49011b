/** The query editor and the graph of Prometheus' page. */
import { Chart } from "./chart.ts";
import { byId } from "./dom.ts";
import { startEditor } from "./editor.ts";
import { choosePeriod, type Go, navigate } from "./period.ts";

const go: Go = (change) =>
  navigate((search) => {
    search.set("query", byId<HTMLTextAreaElement>("query").value);
    change(search);
  });
startEditor(byId("query"));
choosePeriod(byId("period"), { go });
if (byId("graph")) {
  new Chart(byId("graph"), { legend: byId("legend"), go }).set(
    JSON.parse(byId("graph").dataset.graph!),
  );
}
