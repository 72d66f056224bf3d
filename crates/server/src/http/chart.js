// Draws one field of `/history` as a line chart in a figure. A point without a value leaves a gap.
"use strict";
function drawChart(figure, points, intervalMs) {
  const SPAN_MIN_MS = 60_000;
  const svg = figure.querySelector("svg");
  const shape = (name, attributes, text = "") => {
    const node = document.createElementNS(svg.namespaceURI, name);
    for (const [key, value] of Object.entries(attributes)) node.setAttribute(key, value);
    node.append(text);
    return node;
  };
  const known = points.filter((point) => point[figure.id] !== null);
  const peak = Math.max(0, ...known.map((point) => point[figure.id]));
  const latest = points.at(-1)?.[figure.id] ?? "not measured";
  figure.querySelector("span").textContent = known.length === 0
    ? "Not measured yet"
    : `Latest: ${latest.toLocaleString("en")}; peak: ${peak.toLocaleString("en")}`;

  // The chart is drawn in pixels, so that its text keeps its size on a narrow screen.
  const { width, height } = svg.getBoundingClientRect();
  const [left, right, top, bottom] = [44, width - 2, 14, height - 24];
  const magnitude = 10 ** Math.floor(Math.log10(Math.max(peak, 1)));
  const max = [2, 4, 6, 8, 10].map((factor) => factor * magnitude).find((value) => value >= peak);
  const end = points.at(-1)?.timeMs ?? Date.now();
  const start = Math.min(points[0]?.timeMs ?? end, end - SPAN_MIN_MS);
  const x = (time) => (left + ((time - start) / (end - start)) * (right - left)).toFixed(1);
  const y = (value) => (bottom - (value / max) * (bottom - top)).toFixed(1);

  const grid = [0, max / 2, max].flatMap((value) => [
    shape("line", { x1: left, x2: right, y1: y(value), y2: y(value) }),
    shape("text", { x: left - 8, y: y(value), dy: 4, "text-anchor": "end" }, value.toLocaleString("en", { notation: "compact" })),
  ]);
  const times = [[start, "start"], [end, "end"]].map(([time, anchor]) =>
    shape("text", { x: x(time), y: height - 4, "text-anchor": anchor }, new Date(time).toLocaleTimeString()));
  const segments = known.map((point, index) => {
    const position = `${x(point.timeMs)} ${y(point[figure.id])}`;
    // `h0` makes a single point visible.
    return point.timeMs - known[index - 1]?.timeMs === intervalMs ? `L${position}` : `M${position}h0`;
  });
  svg.replaceChildren(...grid, ...times, shape("path", { d: segments.join("") }));
}

