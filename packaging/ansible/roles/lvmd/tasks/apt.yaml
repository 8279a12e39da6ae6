# The file has the key. If each run downloaded it, the web server could replace the key on all nodes.
- name: Look for the repository
  ansible.builtin.command:
    argv: [grep, -qxF, "URIs: {{ lvmd_url.rstrip('/') }}/apt", /etc/apt/sources.list.d/lvmd.sources]
  register: lvmd_repository
  check_mode: false
  changed_when: false
  failed_when: false

- name: Add the repository and its key
  when: lvmd_repository.rc != 0
  ansible.builtin.get_url:
    url: "{{ lvmd_url }}/apt/lvmd.sources"
    dest: /etc/apt/sources.list.d/lvmd.sources
    mode: "0644"
    force: true

- name: Install lvmd
  ansible.builtin.apt:
    name: "lvmd{{ '=' ~ lvmd_version if lvmd_version else '' }}"
    update_cache: true
    allow_downgrade: true
