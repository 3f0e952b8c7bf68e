# Creates a template from a cloud image, and three guests that the pool restarts. A second run changes nothing.
# Run it against one host of the pool, which has the two files: ansible-playbook -i host1, -u root guests.yml
- name: Create guests from a cloud image
  hosts: all
  gather_facts: false
  run_once: true
  vars:
    image: /root/cloud.qcow2
    seed: /root/seed.iso  # from 'cloud-localds seed.iso user-data'
    guests: [web1, web2, web3]
    disk_size: 20G
    memory_mib: 2048
    hypervisor: kvm
    devices: >-
      <interface type='network'><source network='default'/><model type='virtio'/></interface>
      <console type='pty'/>
  tasks:
    - name: Add the template
      ansible.builtin.command: spm template add {{ image | quote }} --format qcow2 --name cloud --if-absent --json
      register: template
      changed_when: (template.stdout | from_json).changed

    - name: Create the original's disk
      ansible.builtin.command: spm disk create base {{ disk_size }} --template cloud --if-absent --json
      register: base_disk
      changed_when: (base_disk.stdout | from_json).changed

    - name: Import the cloud-init seed
      ansible.builtin.command: spm disk import {{ seed | quote }} --format raw --name seed --if-absent --json
      register: seed_disk
      changed_when: (seed_disk.stdout | from_json).changed

    - name: Register the original, which is never started
      ansible.builtin.command:
        cmd: spm guest register base --file /dev/stdin --json
        stdin: |
          <domain type='{{ hypervisor }}'>
            <name>base</name>
            <memory unit='MiB'>{{ memory_mib }}</memory>
            <os><type arch='x86_64' machine='q35'>hvm</type></os>
            <features><acpi/></features>
            <cpu><model>Westmere</model></cpu>
            <devices>
              <disk type='volume' device='disk'>
                <source pool='spm' volume='base.{{ (base_disk.stdout | from_json).image }}'/>
                <driver name='qemu' type='qcow2' cache='none' discard='unmap' error_policy='stop'/>
                <target dev='vda' bus='virtio'/>
              </disk>
              <disk type='volume' device='disk'>
                <source pool='spm' volume='seed.{{ (seed_disk.stdout | from_json).image }}'/>
                <driver name='qemu' type='qcow2' cache='none'/>
                <target dev='vdb' bus='virtio'/>
                <readonly/>
              </disk>
              {{ devices }}
              <channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
            </devices>
          </domain>
      register: original
      changed_when: (original.stdout | from_json).changed

    - name: Clone, mark and start the guests
      ansible.builtin.command: spm guest clone base {{ guests | map('quote') | join(' ') }} --restart --start --if-absent --json
      register: clones
      changed_when: (clones.stdout | from_json).changed
