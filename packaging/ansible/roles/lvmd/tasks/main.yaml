- name: Check the variables
  ansible.builtin.assert:
    that: "{{ item.holds }}"
    fail_msg: "{{ item.remedy }}"
    quiet: true
  loop:
    - holds: lvmd_url is match('https?://')
      remedy: Set lvmd_url to the address of the release.
    - holds: lvmd_disks is not string
      remedy: lvmd_disks must be a list of devices.
    - holds: ansible_facts.pkg_mgr in ['apt', 'dnf']
      remedy: The node needs apt or dnf.
  loop_control:
    label: "{{ item.holds }}"

- name: Install the package
  ansible.builtin.include_tasks: "{{ ansible_facts.pkg_mgr }}.yaml"

- name: Install mdadm for the mirror
  when: lvmd_mirror | bool
  ansible.builtin.package:
    name: mdadm

- name: Read the installed version
  ansible.builtin.command: lvmctl --version
  register: lvmd_installed
  changed_when: false

- name: Set up the disks
  when: lvmd_disks | length > 0
  ansible.builtin.command:
    argv: >-
      {{ ['lvmctl', '-o', 'json', 'setup', '--yes']
         + lvmd_disks | map('regex_replace', '^', '--disk=') | list
         + (['--mirror'] if lvmd_mirror | bool else [])
         + (['--kubernetes'] if lvmd_kubernetes | bool else [])
         + lvmd_setup_arguments }}
    # It is not safe to repeat the setup of this version. The changelog says why.
    creates: "{{ '/etc/topolvm/lvmd.yaml' if lvmd_installed.stdout.endswith(' 0.1.0') else omit }}"
  register: lvmd_setup
  changed_when: lvmd_setup.stdout.startswith('{') and (lvmd_setup.stdout | from_json).changed

- name: Ask whether the node runs lvmd
  ansible.builtin.shell: systemctl is-enabled lvmd.socket || systemctl is-active lvmd.socket
  register: lvmd_enabled
  check_mode: false
  changed_when: false
  failed_when: false

- name: Wait until lvmd and all volumes are healthy
  when: lvmd_enabled.rc == 0
  ansible.builtin.command: lvmctl status
  register: lvmd_status
  changed_when: false
  until: lvmd_status.rc == 0
  retries: 12
  delay: 5
