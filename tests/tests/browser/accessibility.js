// Runs axe-core, which the test has loaded, in both themes. Returns a line for each serious or critical finding.
(async () => {
  const frames = [...document.querySelectorAll("iframe")].map((frame) => frame.contentWindow);
  for (const frame of frames) frame.eval(axe.source);
  const findings = [];
  for (const theme of ["light", "dark"]) {
    for (const page of [window, ...frames]) page.document.documentElement.dataset.theme = theme;
    const { violations } = await axe.run({ resultTypes: ["violations"] });
    for (const { id, nodes } of violations) {
      for (const { impact, target, failureSummary } of nodes) {
        if (["serious", "critical"].includes(impact)) findings.push(`${theme}, ${id}, ${target}: ${failureSummary}`);
      }
    }
  }
  return findings;
})();
