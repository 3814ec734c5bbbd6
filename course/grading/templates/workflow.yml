# After each push, this checks every folder of this repository that has a lab.toml.
name: archipel
on: [push, workflow_dispatch]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      WHEEL: "{{wheel}}"
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
      - uses: actions/setup-node@v7
        with:
          node-version: "24"
      - name: Install archipel
        run: pip install "$WHEEL" websockets
      - name: Check the labs
        shell: bash
        run: |
          mapfile -d '' files < <(git ls-files -z ':(glob)**/lab.toml')
          if [ "${#files[@]}" = 0 ]; then
            echo "No lab.toml was found. Commit the whole folder of your lab."
            exit 1
          fi
          status=0
          for file in "${files[@]}"; do
            folder="./$(dirname "$file")"
            if grep -qs '"dependencies"' "$folder/package.json"; then
              npm install --prefix "$folder" || status=1
            fi
            archipel lab check --lang {{language}} "$folder" || status=1
          done
          exit "$status"
