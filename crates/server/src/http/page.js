// Polls `/status` every second, shows the migration status, and logs each change.
(() => {
  const POLL_INTERVAL_MS = 1000;
  const REQUEST_TIMEOUT_MS = 5000;
  const EVENTS_MAX = 100;
  const count = (number) => number.toLocaleString("en");
  const byId = (id) => document.getElementById(id);
  const setText = (id, text) => { if (byId(id).textContent !== text) byId(id).textContent = text; };

  // Strings are appended as text nodes, so that names cannot inject markup.
  function element(name, className, ...children) {
    const node = document.createElement(name);
    if (className) node.className = className;
    node.append(...children);
    return node;
  }

  // Description and CSS class of each phase.
  const phases = {
    "shadow": ["ZooKeeper is the source of truth, and the controllers keep a copy.", ""],
    "dual-write": ["The metadata log is the source of truth, and every change is also written to ZooKeeper.", "success"],
    "finalized": ["The metadata log is the only source of truth.", "success"],
    "rolling-back": ["The controllers are returning ZooKeeper controller leadership to the brokers.", "warning"],
    "rolled-back": ["ZooKeeper is the source of truth again.", ""],
  };
  const sequences = [["zookeeper", "shadow", "dual-write", "finalized"], ["rolling-back", "rolled-back"]];

  function showPhase({ phase, finalize, rollback, health }) {
    const [description, className] = phases[phase] ?? ["", ""];
    const isBehind = phase === "dual-write" && finalize.zookeeperOffset === undefined;
    setText("headline", phase ? `Phase: ${phase}` : "This cluster is not being migrated");
    setText("hint", isBehind ? "The metadata log is the source of truth, but ZooKeeper has not caught up with it." : description);
    // Brokers in KRaft mode block a rollback, but they are a normal step.
    const hasProblem = isBehind || finalize.parityProblem || rollback.blockers.some(({ code }) => code !== "kraft-mode-brokers");
    document.body.className = phase === "dual-write" && hasProblem ? "warning" : className;
    if (health?.offline > 0) {
      document.body.className = "danger";
      setText("hint", `${count(health.offline)} ${health.offline === 1 ? "partition is" : "partitions are"} offline.`);
    }
    const sequence = sequences.find((names) => names.includes(phase)) ?? [];
    const step = sequence.indexOf(phase);
    byId("steps").replaceChildren(
      ...sequence.map((name, index) => element("li", index < step ? "done" : index === step ? "current" : "", name)),
    );
    if (phase) logChange("Phase", phase);
  }

  function describeRestart({ advice, broker, partitions, reason }) {
    switch (advice) {
      case "safe": return `Broker ${broker} is safe to restart next.`;
      case "disruptive": return `Broker ${broker} is next, but ${partitions} will be offline or below min.insync.replicas during its restart.`;
      case "complete": return "All brokers are in sync, and none has to change its mode in this phase.";
      default: return `Restart no broker now: ${reason}.`;
    }
  }

  function showRestart(restart) {
    setText("next", describeRestart(restart));
    byId("next").className = ["safe", "complete"].includes(restart.advice) ? "success" : "";
    for (const row of byId("brokers").tBodies[0].rows) row.classList.toggle("next", row.dataset.id === `${restart.broker}`);
  }

  function brokerRow({ id, live, location, replicas: { inSync, assigned } }) {
    const cells = [
      ["", `${id}`],
      ["", location?.host ?? "–"],
      ["", location?.rack ?? "–"],
      ["", live ? live.version ?? "unknown" : "–"],
      live ? ["", live.mode] : ["danger", "down"],
      [inSync < assigned ? "warning" : "", `${count(inSync)} of ${count(assigned)}`],
    ];
    const row = element("tr", "", ...cells.map(([className, text]) => element("td", className, text)));
    [...row.cells].forEach((cell, index) => { cell.dataset.heading = byId("brokers").rows[0].cells[index].textContent; });
    row.dataset.id = id;
    return row;
  }

  let shownBrokers = "";
  function showBrokers({ phase, health }) {
    const brokers = health?.brokers ?? [];
    // Unchanged rows are kept, so that their text can be selected.
    if (JSON.stringify(brokers) !== shownBrokers) byId("brokers").tBodies[0].replaceChildren(...brokers.map(brokerRow));
    shownBrokers = JSON.stringify(brokers);
    byId("brokers").hidden = brokers.length === 0;
    for (const { id, live } of brokers) logChange(`Broker ${id}`, live ? `${live.mode} mode` : "down");
    const reason = phase === "rolled-back"
      ? "the controllers no longer see the replicas; check them with kraft-bridge status"
      : "this controller has no current data about the replicas";
    showRestart(health?.restart ?? { reason });
    setText("partitions", !health ? "" :
      `Partitions as of ${count(health.ageSeconds)} s ago: ${count(health.offline)} offline, ${count(health.underReplicated)} under-replicated, ` +
      `${count(health.underMinIsr)} below min.insync.replicas (default in this controller's file: ${health.defaultMinIsr}).`);
  }

  function formatZookeeperOffset({ zookeeperOffset: offset, zookeeperLag: lag }) {
    if (offset === undefined) return "not being written";
    return `${count(offset)} (${lag > 0 ? `lag: ${count(lag)}` : "in sync"})`;
  }

  function formatParityAge({ parityAgeSeconds: seconds, parityProblem }) {
    if (seconds === undefined) return "never";
    const [count, unit] = seconds < 60 ? [seconds, "s"] : seconds < 3600 ? [seconds / 60, "min"] : [seconds / 3600, "h"];
    return `${Math.floor(count)} ${unit} ago${parityProblem ? ", no longer valid" : ""}`;
  }

  // Results that can no longer change, by phase and operation.
  const finalResults = {
    PostMigration: { finalize: "Done: the migration is finalized", rollback: "No:" },
    RollingBack: { finalize: "No:", rollback: "In progress:" },
    RolledBack: { finalize: "No:", rollback: "Done: the migration is rolled back" },
  };

  function showCheck(id, { state, blockers, warnings, nextSteps }) {
    const [result, list] = byId(id).querySelectorAll(".result, ul");
    result.textContent = finalResults[state]?.[id] ?? (blockers.length === 0 ? "Yes" : "Not yet:");
    const problems = blockers.map(({ message, fix }) => (fix ? `${message}; ${fix}` : message));
    // Commands in messages are quoted with backticks.
    const markup = (text) => text.split("`").map((part, index) => (index % 2 ? element("code", "", part) : part));
    list.replaceChildren(...[...problems, ...warnings, ...nextSteps].map((text) => element("li", "", ...markup(text))));
  }

  const lastValues = new Map();
  // Adds an event if the value has changed since the previous poll.
  function logChange(subject, value) {
    const previous = lastValues.get(subject);
    lastValues.set(subject, value);
    if (previous === undefined || previous === value) return;
    const time = element("time", "", new Date().toLocaleTimeString());
    byId("events").prepend(element("li", "", time, element("span", "", `${subject}: ${value}`)));
    while (byId("events").children.length > EVENTS_MAX) byId("events").lastChild.remove();
  }

  function showMigration({ phase, finalize, rollback }) {
    for (const section of document.querySelectorAll(".migration")) section.hidden = !phase;
    setText("committed", count(finalize.committedOffset));
    setText("zookeeper", formatZookeeperOffset(finalize));
    setText("parity", formatParityAge(finalize));
    showCheck("finalize", finalize);
    showCheck("rollback", rollback);
  }

  function show(status) {
    setText("node", `Cluster id ${status.clusterId} · controller ${status.node}, epoch ${status.epoch}`);
    document.querySelector("main").hidden = !status.finalize;
    if (status.finalize) {
      showPhase(status);
      showBrokers(status);
      showMigration(status);
      return;
    }
    document.body.className = "";
    const leader = status.leader;
    setText("headline", leader === null ? "The quorum has no leader" : `Node ${leader} is the active controller`);
    setText("hint", leader === null ? "An election needs a majority of the voters." : "Its page shows the migration status.");
  }

  async function get(path) {
    // Without a timeout, a node that hangs would leave its last advice on the page.
    const response = await fetch(path, { cache: "no-store", signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
    if (!response.ok) throw new Error(response.statusText);
    return response.json();
  }

  let history = { points: [], intervalMs: 0, fetched: -Infinity };
  function drawCharts() {
    if (document.querySelector("main").hidden) return;
    for (const figure of document.querySelectorAll("figure")) drawChart(figure, history.points, history.intervalMs);
  }

  async function poll() {
    try {
      show(await get("status"));
      if (performance.now() - history.fetched >= history.intervalMs) history = { ...await get("history"), fetched: performance.now() };
      drawCharts();
    } catch {
      document.body.className = "danger";
      setText("hint", "The node is not responding; the status below may be out of date.");
      showRestart({ reason: "this page is out of date" });
    }
    setTimeout(poll, POLL_INTERVAL_MS);
  }
  addEventListener("resize", drawCharts);
  // Browsers pause the timers of a hidden page.
  document.addEventListener("visibilitychange", () => showRestart({ reason: "this page is being updated" }));
  poll();
})();
